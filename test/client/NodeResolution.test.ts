/**
 * Host names that resolve to several nodes, with a fake resolver and a client that resolves a name repeatedly.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import { LockClient } from "../../src/client/LockClient.ts"
import { expandNodes } from "../../src/client/transport/DnsDiscovery.ts"
import { CurrentHostNames, HostNames, type Resolve } from "../../src/net/HostNames.ts"
import * as Node from "../cli/support/RealNode.ts"
import { RealNode } from "../cli/support/RealNode.ts"
import { tempDir } from "../support/TempDir.ts"

const named = Layer.effect(
  RealNode,
  Effect.flatMap(tempDir, (directory) => Node.start(directory, { ownOrigins: "http://holdfast.internal" }))
)

const names: Readonly<Record<string, ReadonlyArray<string>>> = {
  "holdfast.internal": ["10.0.0.1", "10.0.0.2", "10.0.0.3"],
  "one.internal": ["10.0.0.1"],
  "both.internal": ["10.0.0.1", "fd00::1"],
  "six.internal": ["fd00::1", "fd00::2"]
}

const resolve: Resolve = (host, callback) => {
  if (host !== "silent") callback(host in names ? null : new Error("unknown"), names[host] ?? [])
}

const nodes = (...hosts: ReadonlyArray<string>) =>
  Effect.provideService(
    expandNodes(hosts.map((host) => ({ host, port: 7081 }))),
    CurrentHostNames,
    new HostNames(resolve)
  )

const behind = (...hosts: ReadonlyArray<string>) =>
  Effect.map(nodes(...hosts), (found) => found.map(({ host }) => host))

describe("A host name", () => {
  it.effect("a host name with several addresses of one family expands to one node for each", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* behind("holdfast.internal"), ["10.0.0.1", "10.0.0.2", "10.0.0.3"])
      assert.deepStrictEqual(yield* behind("six.internal"), ["fd00::1", "fd00::2"])
    }))

  it.effect("each expanded address keeps its host name for certificate validation", () =>
    Effect.gen(function*() {
      const named = (yield* nodes("six.internal", "one.internal")).map(({ name }) => name)
      assert.deepStrictEqual(named, ["six.internal", "six.internal", undefined])
    }))

  it.effect("a host name is not expanded if it is unknown or resolves to a single node", () =>
    Effect.gen(function*() {
      const hosts = ["one.internal", "both.internal", "nobody.internal", "10.0.0.9", "::1"]
      assert.deepStrictEqual(yield* behind(...hosts), hosts)
    }))

  it.effect("expanding host names never yields the same node twice", () =>
    Effect.gen(function*() {
      const nodes = yield* behind("10.0.0.2", "holdfast.internal", "holdfast.internal")
      assert.deepStrictEqual(nodes, ["10.0.0.2", "10.0.0.1", "10.0.0.3"])
    }))

  it.effect("a host name that is not resolved within a second does not delay the other names", () =>
    Effect.gen(function*() {
      const found = yield* Effect.forkChild(behind("silent", "six.internal"), { startImmediately: true })
      yield* TestClock.adjust("999 millis")
      assert.isUndefined(found.pollUnsafe())
      yield* TestClock.adjust("1 millis")
      assert.deepStrictEqual(yield* Fiber.join(found), ["silent", "fd00::1", "fd00::2"])
    }))
})

layer(named, { excludeTestServices: true, timeout: 60_000 })("A client that is given a host name", (it) => {
  it.effect("a client resolves a host name repeatedly and tries all addresses until it finds a node", () =>
    Effect.gen(function*() {
      const port = (yield* RealNode).rpc.split(":")[1]
      let lookups = 0
      // No node runs at the other addresses.
      const moving: Resolve = (_, callback) =>
        callback(null, ["127.0.0.2", "127.0.0.3", ++lookups > 2 ? "127.0.0.1" : "127.0.0.4"])
      const token = yield* Effect.flatMap(LockClient, ({ acquire }) => acquire("a")).pipe(
        Effect.flatMap((lock) => lock.token),
        Effect.scoped,
        Effect.provide(LockClient.layerRpc({ nodes: [`holdfast.internal:${port}`] })),
        Effect.provideService(CurrentHostNames, new HostNames(moving))
      )
      assert.strictEqual(token, 1)
      assert.isAbove(lookups, 2)
    }))

  it.effect("an HTTP client treats each address of a host name as a node", () =>
    Effect.gen(function*() {
      const url = `http://holdfast.internal:${(yield* RealNode).http.split(":").at(-1)}`
      const hostNames = new HostNames((_, callback) => callback(null, ["127.0.0.2", "127.0.0.1"]))
      const lock = yield* Effect.flatMap(LockClient, ({ get }) => get("a")).pipe(
        Effect.provide(LockClient.layerHttp({ nodes: [url] })),
        Effect.provideService(CurrentHostNames, hostNames),
        // `fetch` has picked an address whose node hangs.
        Effect.provideService(FetchHttpClient.Fetch, () => new Promise<Response>(() => {}))
      )
      assert.strictEqual(lock.name, "a")
    }))
})
