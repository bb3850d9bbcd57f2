/** Malformed request bodies are rejected with a message that names the cause. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import type { Socket } from "node:net"
import { gzipSync } from "node:zlib"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, json, open, parse, post, send } from "./RawHttp.ts"

const server = HttpTestServer.layer()
const live = { excludeTestServices: true }
const mustBe = "and must be a JSON object."

layer(server, live)("A body that is not a JSON object", (it) => {
  it.effect.each<readonly [body: string, detail: string]>([
    ["", "`body` is missing, and must be a JSON object."],
    [`{"ttlMs":50`, "`body` is not JSON, and must be a JSON object."],
    ["ttlMs=5000", "`body` is not JSON, and must be a JSON object."],
    ["[]", "`body` has the wrong JSON type, and must be a JSON object."],
    ["5000", "`body` has the wrong JSON type, and must be a JSON object."],
    ["{\n  \"ttlMs\": 5000,\n}", `\`body\` is not JSON (a comma before \`}\` in line 3, column 1), ${mustBe}`],
    ["{'ttlMs': 5000}", `\`body\` is not JSON (quotes other than \`"\` in line 1, column 2), ${mustBe}`],
    ["{“ttlMs”: 5000}", `\`body\` is not JSON (quotes other than \`"\` in line 1, column 2), ${mustBe}`],
    ["// ms\n{\"ttlMs\": 5000}", `\`body\` is not JSON (a comment), ${mustBe}`],
    ["{\"ttlMs\": NaN}", `\`body\` is not JSON (\`NaN\` or \`Infinity\`, which JSON does not have), ${mustBe}`],
    ["{ttlMs: 5000}", `\`body\` is not JSON (a name without quotes in line 1, column 2), ${mustBe}`],
    ["{\"ttlMs\": 5000 // ms\n}", `\`body\` is not JSON (a comment in line 1, column 16), ${mustBe}`]
  ])("the error for the body %s says what is wrong with it", ([body, detail]) =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      for (const target of ["/v1/sessions", "/v1/locks/a/acquire", "/v1/locks/a/release", "/cluster/members"]) {
        assert.strictEqual(json(yield* send(port, post(target, body)))["detail"], detail, target)
      }
    }))
})

layer(server, live)("A body in another encoding", (it) => {
  const text = `{"ttlMs":5000,"owner":"é"}`
  const marked = Buffer.from(`\ufeff${text}`, "utf16le")

  it.effect.each<readonly [encoding: string, body: Buffer]>([
    ["UTF-16, as PowerShell writes files", marked],
    ["big-endian UTF-16", Buffer.from(marked).swap16()],
    ["UTF-16 without a byte order mark", Buffer.from(text, "utf16le")],
    ["Latin-1", Buffer.from(text, "latin1")]
  ])(
    "a body is rejected with a message that asks for UTF-8: %s",
    ([, body]) =>
      Effect.gen(function*() {
        const response = yield* send(yield* HttpTestServer.port, post("/v1/locks/a/acquire", body))
        assert.strictEqual(response.status, 400)
        assert.include(json(response)["detail"], "is not valid UTF-8, and must be a JSON object, in UTF-8.")
      })
  )

  it.effect("a compressed body is rejected with 415 and `Accept-Encoding: identity`", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const headers = { "content-encoding": "gzip" }
      const rejected = yield* send(port, post("/v1/locks/a/acquire", gzipSync(`{"ttlMs":5000}`), headers))
      assert.deepStrictEqual([rejected.status, rejected.headers["accept-encoding"]], [415, "identity"])
      assert.include(json(rejected)["detail"], "compressed")
      const plain = post("/v1/locks/a/acquire", { ttlMs: 5000 }, { "content-encoding": "identity" })
      assert.strictEqual((yield* send(port, plain)).status, 200)
    }))
})

layer(server, live)("A body that does not arrive with its headers", (it) => {
  const owner = "é".repeat(20)
  const body = Buffer.from(JSON.stringify({ ttlMs: 5_000, owner }))
  const responseOn = (socket: Socket) =>
    Effect.map(Effect.promise(() => once(socket, "data")), ([bytes]) => parse(String(bytes)))

  it.effect("a body in parts that split a character is read whole", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const [socket, bytes] = [yield* open(port), encode(post("/v1/locks/parts/acquire", body))]
      for (const part of [bytes.subarray(0, -21), bytes.subarray(-21, -3)]) {
        socket.write(part)
        // The server reads its sockets in the order of arrival.
        yield* send(port, { target: "/healthz" })
      }
      socket.write(bytes.subarray(-3))
      assert.include(json(yield* responseOn(socket)), { owner })
    }))

  it.effect("a client that waits for `100 Continue` gets it, and then the response", () =>
    Effect.gen(function*() {
      const socket = yield* open(yield* HttpTestServer.port)
      socket.write(
        encode(post("/v1/locks/continued/acquire", body, { expect: "100-continue" })).subarray(0, -body.length)
      )
      assert.strictEqual((yield* responseOn(socket)).status, 100)
      socket.write(body)
      assert.strictEqual((yield* responseOn(socket)).status, 200)
    }))
})

layer(server, live)("A number in quotes", (it) => {
  it.effect("a number in quotes is rejected with a hint to omit the quotes", () =>
    Effect.gen(function*() {
      const response = yield* send(yield* HttpTestServer.port, post("/v1/sessions", { ttlMs: "5000" }))
      assert.match(String(json(response)["detail"]), /^`ttlMs` is not a number \(omit the quotes\), and must be an int/)
    }))
})
