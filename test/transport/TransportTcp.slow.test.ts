/**
 * Runs the transport contract over TCP, with real sockets and the real clock.
 */
import { it } from "@effect/vitest"
import { transportContract } from "../support/contract/Transport.ts"
import { tcpHarnessOf } from "./TcpHarness.ts"

// These tests mostly wait, so they run concurrently.
transportContract("TransportTcp", it.live, tcpHarnessOf, { concurrent: true, versions: "the current versions" })
