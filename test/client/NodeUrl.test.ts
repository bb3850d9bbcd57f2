/**
 * Node URLs as users write them, and a proxy that requires credentials.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Option } from "effect"
import { createServer, request } from "node:http"
import { parseNode } from "../../src/client/transport/NodeUrl.ts"
import { createClient, InvalidRequest } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { listen } from "../support/Listener.ts"

const urlOf = (text: string) => Option.getOrNull(Option.map(parseNode(text), ({ url }) => url))

describe("The URL of a node", () => {
  it("a node URL may have a path, a trailing slash, uppercase letters and credentials", () => {
    const written = ["http://a:8081/", "HTTP://A:8081", "https://u:p@a/holdfast/", "http://[::1]:8081/a/b"]
    const urls = ["http://a:8081", "http://a:8081", "https://a/holdfast", "http://[::1]:8081/a/b"]
    assert.deepStrictEqual(written.map(urlOf), urls)
    assert.deepStrictEqual(["http://", "ftp://a", "http://a?b", "http://a#b"].map(urlOf), [null, null, null, null])
  })

  it("the error for an invalid node URL never reveals the password", async () => {
    const wrong = ["http://user:secret@a:99999", "user:secret@127.0.0.1:7081", "https://user:secret@"]
    const errors = await Promise.all(wrong.map((node) => createClient({ nodes: [node] }).catch((error) => error)))
    for (const error of errors) {
      assert.instanceOf(error, InvalidRequest)
      assert.notInclude(JSON.stringify(error) + String(error), "secret")
    }
  })

  it("createClient rejects `headers` with an invalid name or with an RPC address", async () => {
    const fieldOf = (options: Parameters<typeof createClient>[0]) =>
      createClient(options).then((client) => client.close(), (error: InvalidRequest) => error.field)
    const headers = { "a header": "b" }
    assert.strictEqual(await fieldOf({ nodes: ["http://127.0.0.1:8081"], headers }), "headers")
    assert.strictEqual(await fieldOf({ nodes: ["127.0.0.1:7081"], headers: {} }), "headers")
  })
})

/** A proxy that requires credentials and serves the node under a path prefix. */
const proxyTo = (node: string, authorization: string) =>
  listen(createServer((asked, answer) => {
    if (asked.headers.authorization !== authorization) return answer.writeHead(401).end("who are you?")
    const [host, port] = node.split(":")
    const path = asked.url!.replace("/holdfast/", "/")
    const { headers, method } = asked
    const passed = request({ host, port, path, method, headers }, (answered) => {
      answer.writeHead(answered.statusCode!, answered.headers)
      answered.pipe(answer)
    })
    return asked.pipe(passed)
  }))

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A proxy that requires credentials", (it) => {
  type Headers = Parameters<typeof createClient>[0]["headers"]
  const tokenOver = (nodes: ReadonlyArray<string>, headers?: Headers, wait = 20_000) =>
    Effect.promise(async () => {
      await using client = await createClient({ nodes, headers })
      return await client.acquire("a", { wait }).then(({ token }) => token, (error: Error) => error.message)
    })

  it.effect("the client sends the credentials in a node URL to the proxy", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const { port } = yield* proxyTo(http, `Basic ${Buffer.from("ann:p@ss").toString("base64")}`)
      assert.isNumber(yield* tokenOver([`http://ann:p%40ss@127.0.0.1:${port}/holdfast/`]))
      const refused = yield* tokenOver([`http://ann:secret@127.0.0.1:${port}/holdfast`], undefined, 1000)
      assert.include(refused, "returned 401: put the credentials that it requires in the URL or in `headers`")
      assert.notInclude(refused, "secret")
    }))

  it.effect("the client evaluates `headers` for each request and sends them to the proxy", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const { port } = yield* proxyTo(http, "Bearer 7")
      const nodes = [`http://127.0.0.1:${port}/holdfast`]
      let asked = 0
      const headers = () => Promise.resolve({ Authorization: `Bearer ${asked++ === 0 ? 6 : 7}` })
      assert.isNumber(yield* tokenOver(nodes, headers))
      assert.isAbove(asked, 1)
      const failing = () => {
        throw new Error("no token today")
      }
      assert.include(yield* tokenOver(nodes, failing, 1000), "`headers` failed: no token today")
    }))
})
