/** Static assets are small, preloaded in parallel, and cached. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as HttpTestServer from "./HttpTestServer.ts"
import { send } from "./RawHttp.ts"

layer(HttpTestServer.layer(), { excludeTestServices: true })("Static assets", (it) => {
  const get = (target: string, headers = {}) =>
    Effect.flatMap(HttpTestServer.port, (port) => send(port, { target, headers }))

  /** Requests the file as a browser does. `bytes` is the compressed size. */
  const getGzipped = Effect.fnUntraced(function*(target: string) {
    const address = `http://127.0.0.1:${yield* HttpTestServer.port}${target}`
    const { headers, text } = yield* Effect.promise(() =>
      fetch(address).then(async (response) => ({ headers: response.headers, text: await response.text() }))
    )
    assert.strictEqual(headers.get("content-encoding"), "gzip", target)
    return { bytes: Number(headers.get("content-length")), headers, text }
  })

  it.effect("each page preloads all of its assets, which total less than 100 KB", () =>
    Effect.gen(function*() {
      for (const page of ["/", "/docs"]) {
        const { body } = yield* get(page)
        const named = [...body.matchAll(/<(?:link|script)[^>]* (?:href|src)="(.*?)"/g)].map(([, path]) => `/${path}`)
        const files = yield* Effect.forEach(new Set([page, ...named]), getGzipped)
        assert.isBelow(files.reduce((sum, { bytes }) => sum + bytes, 0), 100_000)
        for (const path of files.flatMap(({ text }) => [...text.matchAll(/^import .* from "\.\/(.*?)"/gm)])) {
          assert.include(named.join(), `/ui/${path[1]}?`)
        }
      }
    }))

  it.effect("static assets are cached forever under a URL that contains their hash", () =>
    Effect.gen(function*() {
      const [hashedUrl = ""] = /ui\/style\.css\?[\w-]+/.exec((yield* get("/")).body) ?? []
      const { bytes, headers, text } = yield* getGzipped(`/${hashedUrl}`)
      assert.strictEqual(headers.get("cache-control"), "public, max-age=31536000, immutable")
      assert.strictEqual(headers.get("vary"), "accept-encoding")
      const plain = yield* get("/ui/style.css")
      assert.strictEqual(text, plain.body)
      assert.isBelow(bytes, plain.body.length / 2)
      assert.strictEqual((yield* get("/ui/style.css", { "accept-encoding": "gzip;q=0, br" })).body, plain.body)
    }))

  // Another node may run a different release, with different content under the same name.
  it.effect("assets under a URL without their hash are revalidated, with 304 if unchanged", () =>
    Effect.gen(function*() {
      for (const target of ["/", "/docs", "/learn", "/openapi.json", "/ui/style.css", "/ui/style.css?another"]) {
        const { headers, status } = yield* get(target)
        assert.deepStrictEqual([status, headers["cache-control"]], [200, "no-cache"], target)
        const again = yield* get(target, { "if-none-match": headers["etag"] })
        assert.deepStrictEqual([again.status, again.body], [304, ""], target)
        assert.strictEqual(again.headers["content-security-policy"], headers["content-security-policy"])
      }
    }))
})
