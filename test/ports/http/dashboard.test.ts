/** The node serves all of the dashboard's files and no others, and the page may run only those. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { createHash } from "node:crypto"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, send } from "./RawHttp.ts"

const sources = readdirSync(join(import.meta.dirname, "../../../src/dashboard"))
  .filter((file) => file !== "index.html" && file !== "README.md")
  .map((file) => file.replace(/\.ts$/, ".js"))

layer(HttpTestServer.layer(), { excludeTestServices: true })("The dashboard", (it) => {
  const get = (target: string) => Effect.flatMap(HttpTestServer.port, (port) => send(port, { target }))

  it.effect("the dashboard has a Content-Security-Policy that allows only the node's own scripts", () =>
    Effect.gen(function*() {
      const { body, headers, status } = yield* get("/")
      assert.strictEqual(status, 200)
      const [, map = ""] = /<script type="importmap">(.*?)<\/script>/.exec(body) ?? []
      const hash = createHash("sha256").update(map).digest("base64")
      assert.include(headers["content-security-policy"], `script-src 'self' 'sha256-${hash}'; style-src 'self'`)
      assert.notMatch(body, /https?:\/\/(?!www\.w3\.org)/)
      for (const path of Object.values<string>(JSON.parse(map).imports)) {
        assert.match(path, /^\.\//)
        const file = yield* get(path.slice(1))
        assert.strictEqual(file.status, 200, path)
        assert.include(file.headers["content-type"], "text/javascript")
      }
    }))

  it.effect("the node serves every dashboard source as JavaScript, and 404 for other paths under /ui", () =>
    Effect.gen(function*() {
      assert.isAbove(sources.length, 10)
      for (const file of sources) {
        const { body, status } = yield* get(`/ui/${file}`)
        assert.strictEqual(status, 200, file)
        for (const [, path] of body.matchAll(/^import .*"(\..*?)"/gm)) assert.include(sources, path?.slice("./".length))
      }
      const icon = yield* get("/favicon.ico")
      assert.deepStrictEqual([icon.status, icon.headers["content-type"]], [200, "image/svg+xml"])
      for (
        const path of [
          "/ui/index.html",
          "/ui/README.md",
          "/ui/..%2Fapi%2FApi.ts",
          "/ui/vendor/package.json",
          "/ui/",
          "/ui/nothing.js",
          "/ui/main.ts"
        ]
      ) {
        assert.strictEqual((yield* get(path)).status, 404, path)
      }
    }))

  it.effect("the fault injection routes do not exist outside `holdfast dev`", () =>
    Effect.gen(function*() {
      assert.include((yield* get("/")).body, `<meta name="holdfast-dev" content="false">`)
      const port = yield* HttpTestServer.port
      const requests = [
        ["/dev/nodes", { nodeId: "node1", action: "kill" }],
        ["/dev/cut", {
          peer: "node2",
          cut: true
        }]
      ] as const
      for (const [target, body] of requests) {
        const response = yield* send(port, post(target, body))
        assert.strictEqual(json(response)["type"], "/problems/not-found")
      }
      assert.strictEqual((yield* get("/dev/state")).status, 404)
    }))

  it.effect("/docs is served with the same Content-Security-Policy as the dashboard", () =>
    Effect.gen(function*() {
      const { body, headers, status } = yield* get("/docs")
      assert.strictEqual(status, 200)
      assert.strictEqual(headers["content-security-policy"], (yield* get("/")).headers["content-security-policy"])
      assert.match(body, /src="ui\/docs\.js\?[\w-]+"/)
      assert.notMatch(body, /https?:/)
    }))

  it.effect("/learn is a single file whose Content-Security-Policy forbids requests", () =>
    Effect.gen(function*() {
      const { body, headers, status } = yield* get("/learn")
      assert.strictEqual(status, 200)
      const policy = headers["content-security-policy"]!
      for (const element of ["script", "style"]) {
        const [, text = ""] = new RegExp(`<${element}[^>]*>([^]*?)</${element}>`).exec(body) ?? []
        assert.isAbove(text.length, 1000)
        assert.include(policy, `'sha256-${createHash("sha256").update(text).digest("base64")}'`)
      }
      assert.include(policy, "default-src 'none'")
      assert.notMatch(policy, /connect-src/)
    }))

  it.effect("/cluster/overview returns the state of all nodes", () =>
    Effect.gen(function*() {
      const { nodes } = json(yield* get("/cluster/overview")) as { nodes: ReadonlyArray<object> }
      assert.lengthOf(nodes, 2)
      assert.deepInclude(nodes[1], { nodeId: "node2", view: null, silence: "has not connected yet" })
      assert.deepInclude(json(yield* get("/cluster/view")), { nodeId: "node1", heldCount: 2 })
      const past = json(yield* get("/cluster/overview/past")) as { nodes: ReadonlyArray<{ samples: Array<object> }> }
      assert.deepInclude(past.nodes[0]?.samples[0], { agoMs: 5000, state: "FOLLOWER", term: 3, heldCount: 2 })
    }))
})
