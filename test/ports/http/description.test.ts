/**
 * Clients are generated from `/openapi.json`, so its claims are checked against the server. The client that Effect
 * derives from the same definition is tested too.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import { HttpApiClient } from "effect/http-api"
import { Api } from "../../../src/api/Api.ts"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import type { AcquireAlone, AcquireInSession } from "../../../src/api/LockEndpoints.ts"
import { LockHeld, NoLeader, problems } from "../../../src/api/Problems.ts"
import { holder, knownSession, outcomes } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, send } from "./RawHttp.ts"

interface PropertySchema {
  readonly description?: string
  readonly type?: string
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
  readonly enum?: ReadonlyArray<unknown>
}

interface ObjectSchema {
  readonly properties?: Readonly<Record<string, PropertySchema>>
  readonly required?: ReadonlyArray<string>
}

interface Operation {
  readonly parameters?: ReadonlyArray<{ readonly name: string; readonly description?: string }>
  readonly responses: Readonly<Record<string, object>>
  readonly security: ReadonlyArray<object>
}

interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: {
    readonly schemas: Readonly<Record<string, ObjectSchema>>
    readonly securitySchemes: Readonly<Record<string, object>>
  }
}

const readDescription = Effect.gen(function*() {
  const response = yield* send(yield* HttpTestServer.port, { target: "/openapi.json" })
  return json(response) as unknown as Description
})

const operationsOf = ({ paths }: Description) =>
  Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { responses }]) =>
      `${method.toUpperCase()} ${path} ${Object.keys(responses).join(" ")}`
    )
  )

const server = HttpTestServer.layer()
const live = { excludeTestServices: true }

const acquire = (fields: object) => post("/v1/locks/a/acquire", fields)

layer(server, live)("The OpenAPI description", (it) => {
  it.effect("the OpenAPI description lists every operation with all its status codes", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(operationsOf(yield* readDescription), [
        "POST /v1/sessions 201 400 401 403 413 415 429 500 503 504",
        "GET /v1/sessions 200 400 401 403 429 500 503",
        "POST /v1/sessions/renew 200 400 401 403 404 409 413 415 429 500 503 504",
        "POST /v1/sessions/renew-many 200 400 401 403 413 415 429 500 503",
        "POST /v1/sessions/end 204 400 401 403 413 415 429 500 503 504",
        "POST /v1/locks/{name}/acquire 200 202 400 401 403 404 409 413 415 429 500 503 504",
        "POST /v1/locks/{name}/release 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/{name}/free 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/{name}/forget 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/{name}/check 200 400 401 403 413 415 429 500 503",
        "GET /v1/locks/{name} 200 400 401 403 429 500 503",
        "GET /v1/locks/{name}/explain 200 400 401 403 429 500 503",
        "GET /v1/locks/{name}/history 200 400 401 403 429 500 503",
        "GET /v1/locks 200 400 401 403 409 429 500 503",
        "POST /v1/locks/acquire 200 202 400 401 403 404 409 413 415 429 500 503 504",
        "POST /v1/locks/release 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/free 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/forget 200 400 401 403 409 413 415 429 500 503 504",
        "POST /v1/locks/check 200 400 401 403 413 415 429 500 503",
        "GET /v1/lock 200 400 401 403 429 500 503",
        "GET /v1/lock/explain 200 400 401 403 429 500 503",
        "GET /v1/lock/history 200 400 401 403 429 500 503",
        "GET /v1/events 200 400 401 403 429 500 503",
        "GET /cluster/status 200 400 401 403 429 500 503",
        "GET /cluster/view 200 400 401 403 429 500 503",
        "GET /cluster/overview 200 400 401 403 429 500 503",
        "GET /cluster/view/past 200 400 401 403 429 500 503",
        "GET /cluster/overview/past 200 400 401 403 429 500 503",
        "GET /cluster/members 200 400 401 403 429 500 503",
        "POST /cluster/members 202 400 401 403 409 413 415 429 500 503 504",
        "DELETE /cluster/members/{id} 200 400 401 403 404 409 429 500 503 504",
        "POST /cluster/leader/transfer 200 400 401 403 404 409 413 415 429 500 503 504",
        "POST /cluster/snapshot 200 400 401 403 429 500 503",
        "GET /cluster/snapshot 200 400 401 403 429 500 503",
        "GET /cluster/clients 200 400 401 403 429 500 503",
        "GET /cluster/view/connections 200 400 401 403 429 500 503",
        "POST /v1/losses 204 400 401 403 413 415 429 500 503",
        "GET /v1/losses 200 400 401 403 429 500 503",
        "GET /cluster/view/losses 200 400 401 403 429 500 503",
        "GET /access/whoami 200 400 401 403 429 500 503",
        "POST /access/login 200 400 401 403 429 500 503",
        "POST /access/logout 200 400 401 403 429 500 503",
        "GET /access/accounts 200 400 401 403 429 500 503",
        "PUT /access/accounts 200 400 401 403 409 413 415 429 500 503 504",
        "POST /access/keys 201 400 401 403 409 413 415 429 500 503 504",
        "PUT /access/accounts/{account}/rights 200 400 401 403 404 409 413 415 429 500 503 504",
        "DELETE /access/accounts/{account} 200 400 401 403 404 409 429 500 503 504",
        "DELETE /access/accounts/{account}/keys/{key} 200 400 401 403 404 409 429 500 503 504",
        "GET /access 200 400 401 403 429 500 503",
        "GET /access/log 200 400 401 403 429 500 503",
        "POST /access/close 200 400 401 403 409 429 500 503 504",
        "POST /access/open 200 400 401 403 409 429 500 503 504",
        "GET /healthz 200 500",
        "GET /readyz 200 500 503",
        "GET /metrics 200 401 403 429 500 503"
      ])
    }))

  it.effect("the OpenAPI description declares the security schemes, and marks the public operations", () =>
    Effect.gen(function*() {
      const { components: { securitySchemes }, paths } = yield* readDescription
      assert.deepInclude(securitySchemes["key"], { type: "http", scheme: "bearer" })
      const entries = Object.entries(paths)
      const inOrder = entries.flatMap(([path, operations]) =>
        Object.values(operations).map(({ security }) => [path, security] as const)
      )
      const isPublic = ([, security]: typeof inOrder[number]) => security.length === 0
      assert.deepStrictEqual(inOrder.filter(isPublic).map(([path]) => path), ["/healthz", "/readyz"])
      // While authentication is disabled, no key is required.
      const expected = [{ key: [] }, {}]
      for (const [path, security] of inOrder.filter((one) => !isPublic(one))) {
        assert.deepStrictEqual(security, expected, path)
      }
    }))

  it.effect("the OpenAPI description describes every field and parameter", () =>
    Effect.gen(function*() {
      const { components: { schemas }, paths } = yield* readDescription
      const fields = Object.entries(schemas).flatMap(([name, { properties = {} }]) =>
        Object.entries(properties).map(([field, { description }]) => [`${name}.${field}`, description] as const)
      )
      const parameters = Object.entries(paths).flatMap(([path, operations]) =>
        Object.entries(operations).flatMap(([method, { parameters = [] }]) =>
          parameters.map(({ description, name }) => [`${method} ${path} ${name}`, description] as const)
        )
      )
      assert.isAbove(Math.min(fields.length, parameters.length), 10)
      const isSentence = (description = "") =>
        /^[A-Z`].{10,}\.$/.test(description) && !description.includes("undefined")
      const undescribed = [...fields, ...parameters].filter(([, description]) => !isSentence(description)).map((
        [where]
      ) => where)
      assert.deepStrictEqual(undescribed, [])
    }))

  it.effect("the OpenAPI description states a field's constraint in the same words as the field's error", () =>
    Effect.gen(function*() {
      const { components: { schemas } } = yield* readDescription
      const rejected = json(yield* send(yield* HttpTestServer.port, post("/v1/sessions", { ttlMs: 1 })))
      const descriptionOf = (schema: string, field: string) => schemas[schema]?.properties?.[field]?.description ?? ""
      const [mustBe = "?"] = /must be .*/.exec(String(rejected["detail"])) ?? []
      assert.include(descriptionOf("OpenSession", "ttlMs"), mustBe)
      assert.include(descriptionOf("AcquireInSession", "session"), "must be a session ID, as a string.")
      const free = [["AcquireInSession", "ttlMs"], ["AcquireAlone", "session"], ["Grant", "ttlMs"]] as const
      for (const [schema, field] of free) assert.notInclude(descriptionOf(schema, field), "must be")
      assert.include(
        descriptionOf("Lock", "lastToken"),
        "Null if the lock was never used, or was idle and has been evicted"
      )
    }))

  it.effect("the OpenAPI description lists every problem type, and each type links to a page", () =>
    Effect.gen(function*() {
      const { components: { schemas } } = yield* readDescription
      const port = yield* HttpTestServer.port
      const types = Object.values(schemas).flatMap(({ properties }) => properties?.["type"]?.enum ?? [])
      // The root middleware returns this problem for unsupported methods.
      const fromMiddleware = ["/problems/method-not-allowed"]
      assert.sameMembers([...types, ...fromMiddleware], Object.keys(problems).map((slug) => `/problems/${slug}`))
      for (const type of types) assert.strictEqual((yield* send(port, { target: String(type) })).status, 200)
      assert.includeMembers(Object.keys(schemas["LockHeld"]?.properties ?? {}), ["holders", "queueLength"])
    }))
})

layer(server, live)("The OpenAPI description", (it) => {
  it.effect("the limits in the OpenAPI description are exactly those that the server enforces", () =>
    Effect.gen(function*() {
      const { components: { schemas } } = yield* readDescription
      const port = yield* HttpTestServer.port
      const statusOf = (field: string, value: unknown) =>
        Effect.map(
          send(port, acquire({ ttlMs: 5000, ...(field === "take" && { permits: 10_000 }), [field]: value })),
          ({ status }) => `${field} ${status}`
        )
      const waitsAtItsLimit = (field: string) => field === "waitMs"
      for (
        const [field, { maxLength, maximum, minimum }] of Object.entries(schemas["AcquireAlone"]?.properties ?? {})
      ) {
        if (minimum !== undefined && maximum !== undefined) {
          assert.strictEqual(yield* statusOf(field, minimum), `${field} 200`)
          if (!waitsAtItsLimit(field)) assert.strictEqual(yield* statusOf(field, maximum), `${field} 200`)
          // 0 means that the field is unset.
          assert.strictEqual(yield* statusOf(field, minimum === 1 ? -1 : minimum - 1), `${field} 400`)
          assert.strictEqual(yield* statusOf(field, maximum + 1), `${field} 400`)
        }
        if (maxLength !== undefined) {
          assert.strictEqual(yield* statusOf(field, "x".repeat(maxLength)), `${field} 200`)
          assert.strictEqual(yield* statusOf(field, "x".repeat(maxLength + 1)), `${field} 400`)
        }
      }
      assert.deepStrictEqual(schemas["AcquireAlone"]?.required, ["ttlMs"])
      assert.deepStrictEqual(schemas["AcquireInSession"]?.required, ["session"])
    }))

  it.effect("the OpenAPI description types numbers in queries and headers as numbers", () =>
    Effect.gen(function*() {
      const text = JSON.stringify(yield* readDescription)
      const { pageLengthDefault, pageLengthMax } = defaults
      assert.include(text, `"minimum":1,"maximum":${pageLengthMax},"default":${pageLengthDefault}`)
      assert.match(text, /"operationId":"clients\.losses"((?!"operationId").)*"default":32/)
      assert.include(text, `"retry-after":{"schema":{"type":"integer","minimum":0`)
      assert.notInclude(text, "pattern")
      assert.notInclude(text, "Encoded\"")
    }))
})

describe("Configured limits", () => {
  const limits = { ...defaults, ttlMillisMax: 2000, nameBytesMax: 4, bodyBytesMax: 100, pageLengthDefault: 5 }
  const limited = HttpTestServer.layer().pipe(Layer.provide(Layer.succeed(Limits, limits)))

  it.live("configured limits apply to validation, error messages and the OpenAPI description", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const tooLong = json(yield* send(port, acquire({ ttlMs: 2001 })))
      assert.strictEqual(tooLong["detail"], "`ttlMs` must be an integer from 1,000 to 2,000 (milliseconds).")
      const badName = json(yield* send(port, { target: "/v1/locks/12345" }))
      assert.include(badName["detail"], "1 to 4 bytes")
      const tooLarge = yield* send(port, acquire({ ttlMs: 2000, value: "x".repeat(100) }))
      assert.include(json(tooLarge)["detail"], "100 bytes")
      const { components: { schemas } } = yield* readDescription
      assert.strictEqual(schemas["OpenSession"]?.properties?.["ttlMs"]?.maximum, 2000)
    }).pipe(Effect.provide(limited)))
})

const plain = { owner: "", mode: "exclusive", permits: 1, waitMs: 0, lockDelayMs: 0 } as const

layer(server, live)("A client derived from the definition", (it) => {
  const makeClient = Effect.gen(function*() {
    return yield* HttpApiClient.make(Api, { baseUrl: `http://127.0.0.1:${yield* HttpTestServer.port}` })
  }).pipe(Effect.provide(FetchHttpClient.layer))

  it.effect("an HttpApiClient opens a session, acquires a lock and releases it", () =>
    Effect.gen(function*() {
      const client = yield* makeClient
      const { session } = yield* client.sessions.open({ payload: { ttlMs: 5000, label: "test" } })
      assert.strictEqual(String(session), "<redacted>")
      const params = { name: "jobs/🔒 %" }
      const payload: AcquireInSession = { session, ...plain }
      const grant = yield* client.locks.acquire({ params, payload })
      assert.strictEqual(grant.name, params.name)
      assert.strictEqual(Redacted.value(grant.session), knownSession)
      const released = yield* client.locks.release({ params, payload: { session, token: grant.token } })
      assert.deepStrictEqual(released, { released: true })
      const renewed = { ttlMs: 10_000, expiresInMs: 10_000 }
      assert.deepStrictEqual(yield* client.sessions.renewGiven({ payload: { session } }), renewed)
    }))

  it.effect("an HttpApiClient decodes problems into their error classes", () =>
    Effect.gen(function*() {
      const client = yield* makeClient
      const query = { consistency: "stale" } as const
      const noLeader = yield* Effect.flip(client.locks.get({ params: { name: "no-leader" }, query }))
      assert.deepEqual(noLeader, outcomes["no-leader"])
      assert.instanceOf(noLeader, NoLeader)
      const alone: AcquireAlone = { ttlMs: 5000, label: "", ...plain }
      const held = yield* Effect.flip(client.locks.acquire({ params: { name: "lock-held" }, payload: alone }))
      assert.instanceOf(held, LockHeld)
      assert.deepStrictEqual((held as LockHeld).holders, [holder])
      const longPolling = { ...alone, waitMs: 5000, pollMs: 1000 }
      const waiting = yield* Effect.flip(client.locks.acquire({ params: { name: "a" }, payload: longPolling }))
      assert.deepInclude(waiting, { _tag: "Waiting", position: 3, expiresInMs: 5000 })
    }))

  it.effect("an HttpApiClient continues a list from the cursor of the previous page", () =>
    Effect.gen(function*() {
      const client = yield* makeClient
      const query = { limit: 2, consistency: "linearizable" } as const
      const locks = yield* client.locks.list({ query })
      assert.strictEqual(locks.cursor, "é/b")
      yield* client.locks.list({ query: { ...query, cursor: "é/b" } })
      const sessions = yield* client.sessions.list({ query })
      assert.strictEqual(sessions.cursor, 41)
    }))
})
