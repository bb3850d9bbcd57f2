/** Tests the warning of a node whose advertised address is missing from its certificate. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import * as CertificateNameWarning from "../../../src/server/access/CertificateNameWarning.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { type Certificate, OwnCertificate } from "../../../src/transport/keys/OperatorCertificate.ts"

const key = newKey(["10.0.0.1", "host1.internal"])
const own = { isFor: (host: string): boolean => host === "locks.example" } as Certificate

it.effect.each(
  [
    ["10.0.0.4", true],
    ["host4.internal", true],
    ["10.0.0.1", false],
    ["host1.internal", false],
    ["locks.example", false],
    ["127.0.0.1", false]
  ] as const
)(
  "a node warns only if no certificate lists its address, unless that is loopback: %s",
  ([host, warns]) =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const nodeId = NodeId.make("a")
      const peers: NodeConfig["Service"]["peers"] = new Map([[nodeId, { host, port: 9081 }]])
      yield* Layer.build(Layer.provide(CertificateNameWarning.layer, [
        Layer.succeed(NodeConfig, { host: "::", nodeId, peers } as NodeConfig["Service"]),
        Layer.succeed(ClusterKeys, Effect.succeed([key])),
        Layer.succeed(OwnCertificate, () => own),
        Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      ]))
      assert.strictEqual(lines.join().includes("missing from its certificate"), warns)
    })
)
