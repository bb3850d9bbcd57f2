/**
 * Go, C# and Java programs send 0, "" and false for unset fields. Each optional field is sent with its zero value, and
 * must behave as if omitted, except for the fields listed here.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { makeAdminRecorder } from "../../server/FakeAdmin.ts"
import { knownSession, makeRecorder } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, json, open, parse, post, type Request, send } from "./RawHttp.ts"

/** Passed through: the zero value is valid for these fields, and harmless if it was not intended. */
const passedThrough = [
  "byPrefix",
  "complete",
  "contains",
  "cursor",
  "dryRun",
  "holder",
  "leaves",
  "notices",
  "owner",
  "prefix",
  "reason",
  "resize",
  "seq",
  "seqDone",
  "value",
  "withinMs"
]

/** Rejected, because omitting these fields would change what the request does. */
const rejection = [
  "DELETE /access/accounts/{account} now",
  "DELETE /access/accounts/{account}/keys/{key} now",
  "POST /access/keys expiresInMs",
  "POST /cluster/leader/transfer to",
  "POST /v1/locks/acquire runKey",
  "POST /v1/locks/forget runKey",
  "POST /v1/locks/free token",
  "POST /v1/locks/{name}/acquire runKey",
  "POST /v1/locks/{name}/forget runKey",
  "POST /v1/locks/{name}/free token"
]

interface Property {
  readonly type?: string | ReadonlyArray<string>
  readonly enum?: ReadonlyArray<unknown>
}

interface Parameter {
  readonly name: string
  readonly in: string
  readonly required: boolean
  readonly schema: Property
}

interface Media {
  readonly schema: Schemas[string]
  readonly examples: { readonly default: { readonly value: object } }
}

interface Operation {
  readonly parameters: ReadonlyArray<Parameter>
  readonly requestBody?: { readonly content: Readonly<Record<string, Media>> }
}

type Schemas = Readonly<Record<string, { readonly properties?: Readonly<Record<string, Property>> }>>

interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Schemas }
}

/** A field of an operation, with the same request once without it and once with its zero value. */
interface Field {
  readonly where: string
  readonly name: string
  readonly without: Request
  readonly unset: Request
  /** Absent for query parameters, which cannot be null. */
  readonly withNull?: Request
}

/** The zero value in a statically typed language. Lists and objects are null. */
const zeroOf = ({ enum: words, type = "" }: Property): unknown => {
  if (type.includes("string") || words !== undefined) return ""
  if (type.includes("integer") || type.includes("number")) return 0
  return type.includes("boolean") ? false : null
}

const fieldsOfQuery = (method: string, path: string, { parameters }: Operation): ReadonlyArray<Field> => {
  const inQuery = parameters.filter((parameter) => parameter.in === "query")
  const needed = inQuery.filter(({ required }) => required).map(({ name }) => `${name}=a`)
  const request = (...more: ReadonlyArray<string>) => (
    { method, target: `${targetOf(path)}?${[...needed, ...more].join("&")}` }
  )
  return inQuery.filter(({ required }) => !required).map(({ name, schema }) => (
    { where: `${method} ${path} ${name}`, name, without: request(), unset: request(`${name}=${zeroOf(schema)}`) }
  ))
}

const fieldsOfBody = (
  method: string,
  path: string,
  { requestBody }: Operation,
  schemas: Schemas
): ReadonlyArray<Field> => {
  const example = requestBody?.content["application/json"]!.examples.default.value ?? {}
  const schema = requestBody?.content["application/json"]!.schema ?? {}
  const named = /schemas\/(\w+)/.exec(JSON.stringify(schema))?.[1] ?? ""
  const properties = schema.properties ?? schemas[named]?.properties ?? {}
  const request = (body: object) => {
    const text = JSON.stringify(body).replace("the-session-of-the-grant", knownSession)
    return { ...post(targetOf(path), text), method }
  }
  return Object.entries(properties).map(([name, property]) => {
    const { [name]: _, ...others } = example as Readonly<Record<string, unknown>>
    const unset = { ...others, [name]: zeroOf(property) }
    const withNull = request({ ...others, [name]: null })
    return { where: `${method} ${path} ${name}`, name, without: request(others), unset: request(unset), withNull }
  })
}

const targetOf = (path: string) => path.replaceAll(/\{(\w+)\}/g, (_, name) => name === "key" ? "0123abcd" : "a")

const allFields = Effect.gen(function*() {
  const reply = yield* send(yield* HttpTestServer.port, { target: "/openapi.json" })
  const { components: { schemas }, paths } = json(reply) as unknown as Description
  return Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).flatMap(([verb, operation]) => [
      ...fieldsOfQuery(verb.toUpperCase(), path, operation),
      ...fieldsOfBody(verb.toUpperCase(), path, operation, schemas)
    ])
  )
})

const recorder = makeRecorder()
const adminRecorder = makeAdminRecorder()

/** The status and the resulting service calls. An event stream never ends, so only the headers are awaited. */
const done = Effect.fnUntraced(function*(request: Request) {
  recorder.calls.length = 0
  adminRecorder.changes.length = 0
  const socket = yield* open(yield* HttpTestServer.port)
  const head = yield* Effect.callback<string>((resume) => {
    socket.once("data", (chunk) => resume(Effect.succeed(chunk.toString("latin1"))))
    socket.write(encode(request))
  })
  return { status: parse(head).status, calls: [...recorder.calls], changes: [...adminRecorder.changes] }
}, Effect.scoped)

const server = HttpTestServer.layer({ recorder, adminRecorder })

layer(server, { excludeTestServices: true })("An unset field", (it) => {
  it.effect("an invalid zero value in an optional field is treated as an omitted field", () =>
    Effect.gen(function*() {
      const seen = { same: 0, passedThrough: new Set<string>(), refused: new Array<string>() }
      for (const { name, unset, where, without } of yield* allFields) {
        const expected = yield* done(without)
        // The field is required.
        if (expected.status === 400) continue
        const reply = yield* done(unset)
        if (reply.status === 400) seen.refused.push(where)
        else if (JSON.stringify(reply) === JSON.stringify(expected)) seen.same += 1
        else seen.passedThrough.add(name)
      }
      assert.deepStrictEqual(seen.refused.toSorted(), rejection)
      assert.deepStrictEqual([...seen.passedThrough].toSorted(), passedThrough)
      assert.isAtLeast(seen.same, 40)
    }))

  it.effect("a null field counts as omitted, but is rejected where the default is dangerous", () =>
    Effect.gen(function*() {
      const rejected: Array<string> = []
      let optional = 0
      for (const { where, withNull, without } of yield* allFields) {
        const expected = yield* done(without)
        if (withNull === undefined || expected.status === 400) continue
        optional += 1
        const response = yield* done(withNull)
        if (response.status === 400) rejected.push(where)
        assert.deepStrictEqual(response, response.status === 400 ? { status: 400, calls: [], changes: [] } : expected)
      }
      assert.deepStrictEqual(rejected.toSorted(), rejection.filter((where) => where.startsWith("POST")))
      assert.isAtLeast(optional, 40)
    }))

  it.effect("`seq` and `seqDone` count as omitted if both are 0", () =>
    Effect.gen(function*() {
      const acquire = (more: object) => done(post("/v1/locks/a/acquire", { ttlMs: 5_000, ...more }))
      assert.deepStrictEqual(yield* acquire({ seq: 0, seqDone: 0 }), yield* acquire({}))
    }))
})
