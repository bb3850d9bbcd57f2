/**
 * Runs the transport contract over TLS, with a cluster key on every node.
 */
import { it } from "@effect/vitest"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { transportContract } from "../support/contract/Transport.ts"
import { tcpHarnessOf } from "./TcpHarness.ts"

const key = newKey([])

transportContract("TransportTcp with a cluster key", it.live, (versionsOf) => tcpHarnessOf(versionsOf, [key]), {
  concurrent: true,
  versions: "the current versions"
})
