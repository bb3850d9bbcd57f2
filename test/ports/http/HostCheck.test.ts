/** Tests which host names a node accepts for reads, on which its protection against DNS rebinding depends. */
import { NodeFileSystem } from "@effect/platform-node"
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { get } from "node:http"
import { flags } from "../../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { HostCheck } from "../../../src/ports/http/HostCheck.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as RealNode from "../../cli/support/RealNode.ts"

const statusOf = (host: string, path: string) =>
  Effect.flatMap(RealNode.RealNode, ({ http }) =>
    Effect.callback<number | undefined>((resume) => {
      get(`http://${http}${path}`, { agent: false, headers: { host } }, (response) => {
        resume(Effect.succeed(response.resume().statusCode))
      })
    }))

layer(RealNode.layer, { excludeTestServices: true })("A node on loopback without a key", (it) => {
  it.effect.each(
    [
      ["foreign.example:8081", "/v1/locks", 403],
      ["foreign.example", "/cluster/snapshot", 403],
      ["localhost.foreign.example", "/metrics", 403],
      ["foreign.example", "/readyz", 200],
      ["foreign.example", "/healthz", 200],
      ["LocalHost:8081", "/v1/locks", 200],
      ["10.0.0.1", "/v1/locks", 200],
      ["[::1]:8081", "/cluster/snapshot", 200]
    ] as const
  )(
    "responds to a read under a host name: %s",
    ([host, path, status]) => Effect.map(statusOf(host, path), (actual) => assert.strictEqual(actual, status))
  )
})

describe("The accepted host names", () => {
  const names = ["locks.example", "node1", "foreign.example"]
  const acceptedWith = Effect.fnUntraced(function*(settings: Record<string, string>, requiresAuthentication = false) {
    const node = { requiresAuthentication: () => requiresAuthentication } as LocalNode["Service"]
    const config = NodeConfig.layer([flags({ nodeId: "a", peers: "a@Node1:9081", insecure: "true", ...settings })])
    const check = Layer.provide(HostCheck.layer, [config, Layer.succeed(LocalNode, node)])
    return names.filter((yield* Effect.provide(HostCheck, check)).allows)
  }, Effect.provide(NodeFileSystem.layer))

  it.effect("are those of peers and ownOrigins, if the node is on loopback or ownOrigins has a name", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* acceptedWith({}), ["node1"])
      const named = { host: "::", ownOrigins: "https://locks.example:8443" }
      assert.deepStrictEqual(yield* acceptedWith(named), ["locks.example", "node1"])
    }))

  it.effect("are unrestricted on any other node, and while authentication is enabled", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* acceptedWith({ host: "::", ownOrigins: "http://localhost:8081" }), names)
      assert.deepStrictEqual(yield* acceptedWith({}, true), names)
    }))
})
