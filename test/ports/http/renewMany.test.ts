/** `POST /v1/sessions/renew-many`, against the lock service of an in-memory node. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, send } from "./RawHttp.ts"

const request = (target: string, body: object) =>
  Effect.flatMap(HttpTestServer.port, (port) => send(port, post(target, body)))

const open = (ttlMs: number) =>
  Effect.map(request("/v1/sessions", { ttlMs, notices: true }), (response) => String(json(response)["session"]))

const renewMany = (sessions: ReadonlyArray<string>) =>
  request("/v1/sessions/renew-many", { sessions: sessions.map((session) => ({ session })) })

layer(HttpTestServer.layer({ locks: ClusterLocks.layer }), { excludeTestServices: true })("renew-many", (it) => {
  it.effect("each result equals the response of a single renewal, in request order", () =>
    Effect.gen(function*() {
      const sessions = [yield* open(600_000), "unknown", yield* open(700_000)]
      const singly = yield* Effect.forEach(sessions, (session) => request("/v1/sessions/renew", { session }))
      assert.deepStrictEqual(singly.map(({ status }) => status), [200, 404, 200])
      const response = yield* renewMany(sessions)
      assert.strictEqual(response.status, 200)
      assert.deepStrictEqual(json(response), { results: singly.map(json) })
    }))

  it.effect("a result carries the revocation notices of its session", () =>
    Effect.gen(function*() {
      const session = yield* open(600_000)
      yield* request("/v1/locks/revoked/acquire", { session })
      yield* request("/v1/locks/revoked/free", { withinMs: 300_000 })
      assert.nestedPropertyVal(json(yield* renewMany([session])), "results[0].notices[0].lock", "revoked")
    }))

  it.effect("a request may have 0 to 1,000 sessions, and a longer one is rejected with the limit", () =>
    Effect.gen(function*() {
      const session = yield* open(600_000)
      for (const length of [0, 1_000]) {
        const results = Array.from({ length }, () => ({ ttlMs: 600_000, expiresInMs: 600_000 }))
        assert.deepStrictEqual(json(yield* renewMany(results.map(() => session))), { results })
      }
      assert.deepInclude(json(yield* renewMany(Array.from({ length: 1_001 }, () => session))), {
        status: 400,
        field: "sessions",
        detail: "`sessions` must be a list of at most 1,000 objects, each with only a `session`."
      })
    }))

  it.effect("an item with another field is rejected, and the error names that field", () =>
    Effect.gen(function*() {
      const response = yield* request("/v1/sessions/renew-many", { sessions: [{ session: "a", ttlMs: 5_000 }] })
      assert.deepInclude(json(response), { status: 400, field: "ttlMs" })
    }))
})
