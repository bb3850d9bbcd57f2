/** Authentication, accounts and keys over HTTP. */
import { assert, it, layer } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { format, hashOf, make } from "../../../src/access/AccessKeyFormat.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { PlainHttp } from "../../../src/server/access/Caller.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { change } from "../../server/access/Accounts.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, type Request, send } from "./RawHttp.ts"

const admin = make(new Uint8Array(16), null)

/** A node with one administrator. */
const node = Layer.effectDiscard(
  Effect.orDie(change({ _tag: "MakeKey", account: "ann", may: ["admin"], hash: hashOf(admin), endsAt: null }))
).pipe(Layer.provideMerge(MemoryNode.layer))

const server = HttpTestServer.layer({ guard: Guard.layer, node })

const call = (request: Request, key?: unknown) =>
  Effect.flatMap(HttpTestServer.port, (port) =>
    send(port, {
      ...request,
      headers: { ...request.headers, ...key === undefined ? {} : { authorization: `Bearer ${String(key)}` } }
    }))

const put = (target: string, body: object): Request => ({ ...post(target, body), method: "PUT" })

it.live.each([["loopback", 200, 1], ["proxied", 200, 0], ["strict", 401, 0]] as const)(
  "with plainHttp %s, a key sent via a proxy that reports no protocol gets %i and %i warnings",
  ([plainHttp, expected, warnings]) => {
    const logged: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])
    return Effect.gen(function*() {
      for (const headers of [{ "x-forwarded-for": "10.0.0.7" }, { via: "1.1 sidecar" }]) {
        // A large body is authenticated before it is read, and again by its handler.
        const large = { ...post("/v1/locks/a/acquire", `{"ttlMs":5000}`.padEnd(20_000)), headers }
        for (const request of [{ target: "/access/accounts", headers }, large]) {
          assert.strictEqual((yield* call(request, format(admin))).status, expected)
        }
      }
      assert.lengthOf(logged.filter((line) => /^A proxy .* --plain-http/.test(line)), warnings)
    }).pipe(Effect.provide(Layer.provide(server, [Layer.succeed(PlainHttp, plainHttp), logger])))
  }
)

layer(server, { excludeTestServices: true })("Access over HTTP", (it) => {
  it.effect("a key issued by an administrator has its permissions until it is revoked", () =>
    Effect.gen(function*() {
      const makeKey = post("/access/keys", { account: "worker", may: ["acquire:jobs/*"] })
      assert.strictEqual((yield* call(makeKey)).status, 401)
      const made = yield* call(makeKey, format(admin))
      const { id, key } = json(made)
      assert.deepStrictEqual([made.status, json(made)["account"]], [201, "worker"])
      assert.match(String(key), /^hfk_[\w-]{48}$/)

      const who = json(yield* call({ target: "/access/whoami" }, key))
      assert.deepStrictEqual(who, { account: "worker", may: ["acquire:jobs/*"], id, endsAt: null })
      assert.strictEqual((yield* call(post("/v1/locks/jobs%2Fa/acquire", { ttlMs: 5_000 }), key)).status, 200)
      const rejected = yield* call(post("/v1/locks/deploy/acquire", { ttlMs: 5_000 }), key)
      assert.deepStrictEqual([rejected.status, json(rejected)["type"]], [403, "/problems/forbidden"])
      assert.strictEqual((yield* call({ target: "/access/accounts" }, key)).status, 403)

      assert.strictEqual(
        (yield* call(put("/access/accounts/worker/rights", { may: ["look:*"] }), format(admin))).status,
        200
      )
      assert.strictEqual((yield* call(post("/v1/locks/jobs%2Fa/acquire", { ttlMs: 5_000 }), key)).status, 403)
      assert.strictEqual((yield* call({ target: "/v1/locks/deploy" }, key)).status, 200)

      const revoke = { method: "DELETE", target: `/access/accounts/worker/keys/${String(id)}` }
      assert.strictEqual((yield* call(revoke, format(admin))).status, 200)
      assert.strictEqual((yield* call(revoke, format(admin))).status, 404)
      const late = yield* call({ target: "/v1/locks/deploy" }, key)
      assert.strictEqual(late.status, 401)
      assert.match(String(json(late)["detail"]), /^this key of worker was revoked on [-\d]{10} by ann$/)
    }))

  it.effect("a 401 response explains how to send a key", () =>
    Effect.gen(function*() {
      const accounts = { target: "/access/accounts" }
      const challenge = (request: Request, key?: string) =>
        Effect.map(call(request, key), ({ headers, status }) => [status, headers["www-authenticate"]])
      assert.deepStrictEqual(yield* challenge(accounts), [401, `Bearer realm="holdfast"`])
      const invalid = format(make(new Uint8Array(16).fill(1), null))
      const rejected = [401, `Bearer realm="holdfast", error="invalid_token"`]
      assert.deepStrictEqual(yield* challenge(accounts, invalid), rejected)
      assert.deepStrictEqual(yield* challenge(accounts, format(admin)), [200, undefined])
      const { detail } = json(yield* call(accounts))
      assert.match(String(detail), /^only an administrator .* in the header `Authorization: Bearer KEY`$/)
    }))

  it.effect("a 401 response explains what is wrong with a malformed key", () =>
    Effect.gen(function*() {
      const target = "/access/accounts"
      const key = format(admin)
      const detailOf = (authorization: string) =>
        Effect.map(
          call({ target, headers: { authorization } }),
          (response) => [response.status, json(response)["detail"]]
        )
      const shape = "the access key of this request is not an access key: expected hfk_ followed by 48 characters"
      const slip = "the access key of this request has an invalid checksum: copy the access key again"
      assert.deepStrictEqual(yield* detailOf(`Bearer ${key.slice(0, -1)}`), [401, shape])
      assert.deepStrictEqual(yield* detailOf(`Bearer ${key.slice(0, 20)}x${key.slice(21)}`), [401, slip])
      for (const odd of [`Bearer "${key}"`, key]) {
        const [status, detail] = yield* detailOf(odd)
        assert.deepStrictEqual(
          [status, String(detail).slice(0, 54)],
          [401, "the access key of this request is in the wrong format:"]
        )
      }
    }))

  it.effect("the server rejects a key that a local proxy received in plaintext", () =>
    Effect.gen(function*() {
      const statusWith = (headers: Record<string, string>) =>
        Effect.map(call({ target: "/access/accounts", headers }, format(admin)), ({ status }) => status)
      const clear = [
        { forwarded: "for=10.0.0.7;proto=http" },
        { "x-forwarded-for": "10.0.0.7", "x-forwarded-proto": "http" },
        { "x-forwarded-proto": "https, http" }
      ]
      const encrypted = [
        {},
        { "x-forwarded-for": "10.0.0.7", "x-forwarded-proto": "https" },
        { forwarded: `for=10.0.0.7;proto="https"`, via: "1.1 a" }
      ]
      for (const headers of clear) assert.strictEqual(yield* statusWith(headers), 401, JSON.stringify(headers))
      for (const headers of encrypted) assert.strictEqual(yield* statusWith(headers), 200, JSON.stringify(headers))
    }))

  it.effect("callers with no key or a third-party token are admitted while authentication is disabled", () =>
    Effect.gen(function*() {
      const acquire = post("/v1/locks/a/acquire", { ttlMs: 5_000 })
      assert.strictEqual((yield* call(acquire)).status, 200)
      assert.strictEqual((yield* call(acquire, "eyJhbGciOi")).status, 200)
      assert.strictEqual((yield* call(acquire, format(make(new Uint8Array(16).fill(1), null)))).status, 401)
    }))

  it.effect("a browser stays logged in until it logs out or its key is revoked", () =>
    Effect.gen(function*() {
      const { id, key } = json(
        yield* call(post("/access/keys", { account: "eve", may: ["look:jobs/*"] }), format(admin))
      )
      const login = yield* call(post("/access/login", {}), key)
      assert.deepStrictEqual([login.status, json(login)["account"]], [200, "eve"])
      const [, cookie = "", flags] = /^(__Host-holdfast=[^;]+); (.*)$/.exec(login.headers["set-cookie"] ?? "") ?? []
      assert.strictEqual(flags, "Max-Age=43200; Path=/; HttpOnly; Secure; SameSite=Strict")
      const byCookie = (cookie: string) =>
        Effect.map(call({ target: "/v1/locks/deploy", headers: { cookie } }), ({ status }) => status)
      // Authentication is disabled, so a request without a valid login is admitted as anonymous.
      assert.strictEqual(yield* byCookie(cookie), 403)
      const [account, , until] = cookie.split(".")
      const forged = [`${cookie}a`, cookie.replace(`.${until}.`, `.${Number(until) + 1}.`), `${account}.${id}`, "a=b"]
      for (const other of forged) assert.strictEqual(yield* byCookie(other), 200, other)

      const logout = yield* call({ ...post("/access/logout", {}), headers: { cookie } })
      assert.match(logout.headers["set-cookie"] ?? "", /^__Host-holdfast=; Max-Age=0; Path=\/; HttpOnly; Secure;/)
      yield* call({ method: "DELETE", target: "/access/accounts/eve" }, format(admin))
      assert.strictEqual(yield* byCookie(cookie), 200)
      for (const none of [undefined, "eyJhbGciOi", key]) {
        const rejected = yield* call(post("/access/login", {}), none)
        assert.deepStrictEqual([rejected.status, rejected.headers["set-cookie"]], [401, undefined])
      }
    }))

  it.effect("creating a key fails for invalid permissions, or for a new account without permissions", () =>
    Effect.gen(function*() {
      const invalid = yield* call(post("/access/keys", { account: "b", may: ["read:*"] }), format(admin))
      assert.deepStrictEqual([invalid.status, json(invalid)["field"]], [400, "may"])
      const bare = yield* call(post("/access/keys", { account: "b" }), format(admin))
      assert.deepStrictEqual([bare.status, json(bare)["reason"]], [409, "no-rights"])
    }))
})
