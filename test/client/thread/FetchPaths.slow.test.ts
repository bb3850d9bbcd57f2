/** The targets of the renewal thread follow the path of the client's real `fetch`. All servers are mocks. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { FetchHttpClient } from "effect/http"
import { createServer, setGlobalProxyFromEnv } from "node:http"
import { FetchPaths } from "../../../src/client/thread/FetchPaths.ts"
import type { HttpTarget } from "../../../src/client/thread/Protocol.ts"
import { listen } from "../../support/Listener.ts"

const startServer = Effect.map(
  Effect.suspend(() => listen(createServer((_, response) => response.end()))),
  ({ port }): HttpTarget => {
    const url = `http://127.0.0.1:${port}`
    return { host: "127.0.0.1", port, address: url, url, headers: {}, verifiers: [] }
  }
)

const useProxy = (env: Record<string, string>) =>
  Effect.acquireRelease(Effect.sync(() => setGlobalProxyFromEnv(env)), (restore) => Effect.sync(restore))

/** The targets for two nodes, after `fetch` has reached the first. */
const targetsAfterRequest = Effect.fnUntraced(function*(nodes: ReadonlyArray<HttpTarget>, env = {}) {
  const paths = new FetchPaths()
  const { url } = nodes[0]!
  yield* paths.observe(url, Effect.promise(() => fetch(`${url}/cluster/status`).then((response) => response.text())))
  const config = ConfigProvider.fromEnv({ env })
  const targets = yield* Effect.provideService(paths.targetsFor(nodes), ConfigProvider.ConfigProvider, config)
  return targets.map(({ fetchSource, port, proxy }) => ({ port, proxy, unlessWrapped: fetchSource !== undefined }))
})

it.live("A node that fetch has reached directly is a target, and the others only without custom settings", () =>
  Effect.gen(function*() {
    const nodes = [yield* startServer, yield* startServer]
    const [first, second] = nodes.map(({ port }, at) => ({ port, proxy: undefined, unlessWrapped: at > 0 }))
    assert.deepStrictEqual(yield* targetsAfterRequest(nodes), [first!, second!])
    const custom = Effect.provideService(targetsAfterRequest(nodes), FetchHttpClient.Fetch, fetch)
    assert.deepStrictEqual(yield* custom, [first!])
  }))

it.live("The proxy of the environment serves all nodes, with its credentials", () =>
  Effect.gen(function*() {
    const [{ port }, ...nodes] = [yield* startServer, yield* startServer, yield* startServer]
    const env = { HTTP_PROXY: `http://x:y@127.0.0.1:${port}` }
    yield* useProxy(env)
    const headers = { "proxy-authorization": "Basic eDp5" }
    const proxy = { host: "127.0.0.1", port, name: "127.0.0.1", isTls: false, isTunnel: false, headers }
    assert.deepStrictEqual((yield* targetsAfterRequest(nodes, env)).map((target) => target.proxy), [proxy, proxy])
  }))

it.live("A node in NO_PROXY is a direct target", () =>
  Effect.gen(function*() {
    const [proxy, node] = [yield* startServer, yield* startServer]
    const env = { HTTP_PROXY: proxy.url, NO_PROXY: "127.0.0.1" }
    yield* useProxy(env)
    const expected = [{ port: node.port, proxy: undefined, unlessWrapped: false }]
    assert.deepStrictEqual(yield* targetsAfterRequest([node], env), expected)
  }))

it.live("A proxy that the environment does not name leaves no target", () =>
  Effect.gen(function*() {
    const [proxy, ...nodes] = [yield* startServer, yield* startServer, yield* startServer]
    yield* useProxy({ HTTP_PROXY: proxy.url })
    assert.isEmpty(yield* targetsAfterRequest(nodes))
  }))
