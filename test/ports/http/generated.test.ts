/** The properties of `/openapi.json` that client generators and `/docs` rely on. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { OpenApi } from "effect/http-api"
import { Api } from "../../../src/api/Api.ts"
import { operationDescriptions } from "../../../src/api/OperationDescriptions.ts"
import { knownSession } from "./FakeLocks.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { json, post, send } from "./RawHttp.ts"

interface Examples<A> {
  readonly default: { readonly value?: A }
}

interface Operation {
  readonly operationId: string
  readonly description?: string
  readonly parameters: ReadonlyArray<
    { readonly name: string; readonly required: boolean; readonly examples?: Examples<string> }
  >
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly examples: Examples<object> }>> }
  readonly responses: object
}

interface Property {
  readonly type?: string | ReadonlyArray<string>
  readonly default?: unknown
}

interface Schema {
  readonly properties?: Readonly<Record<string, Property>>
  readonly required?: ReadonlyArray<string>
  readonly additionalProperties?: boolean
}

interface Description {
  readonly servers: ReadonlyArray<{ readonly url: string }>
  readonly tags: ReadonlyArray<{ readonly description?: string }>
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

const read = Effect.gen(function*() {
  const description = json(
    yield* send(yield* HttpTestServer.port, { target: "/openapi.json" })
  ) as unknown as Description
  const operations = Object.entries(description.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method: method.toUpperCase(), path, ...operation }))
  )
  // The served description merges the alternatives of a body, so only the exact one names them.
  const exact = Object.values((OpenApi.fromApi(Api) as unknown as Description).paths).flatMap(Object.values)
  const bodies = exact.map(({ requestBody }) => JSON.stringify(requestBody ?? "")).join()
  const isSent = (name: string) => bodies.includes(`schemas/${name}"`)
  return { description, isSent, operations, schemas: Object.entries(description.components.schemas) }
})

/** Examples have a placeholder for the session ID, and the fake accepts only one ID. */
const inKnownSession = (body: unknown): string => JSON.stringify(body).replace("the-session-of-the-grant", knownSession)

layer(HttpTestServer.layer(), { excludeTestServices: true })("The OpenAPI description", (it) => {
  it.effect("the OpenAPI description has a server URL, and a description for every operation and group", () =>
    Effect.gen(function*() {
      const { description: { servers, tags }, operations } = yield* read
      assert.deepStrictEqual(servers, [{ url: "/" }])
      assert.deepStrictEqual(tags.filter(({ description }) => description === undefined), [])
      assert.sameMembers(operations.map(({ operationId }) => operationId), Object.keys(operationDescriptions))
      for (const { description = "", operationId } of operations) assert.match(description, /^.{20,}\.$/s, operationId)
    }))

  it.effect("every body and required parameter has an example, which the server accepts", () =>
    Effect.gen(function*() {
      const port = yield* HttpTestServer.port
      const { operations } = yield* read
      const changes = operations.filter(({ method, requestBody }) => method === "POST" && requestBody !== undefined)
      assert.isAtLeast(changes.length, 9)
      for (const { parameters, path, requestBody } of changes) {
        const target = parameters.reduce(
          (url, { examples, name }) => url.replace(`{${name}}`, examples?.default.value ?? ""),
          path
        )
        const { default: { value } } = requestBody!.content["application/json"]!.examples
        const { body, status } = yield* send(port, post(target, inKnownSession(value)))
        assert.isBelow(status, 300, `${path} ${body}`)
      }
      const missing = operations.flatMap(({ parameters }) => parameters).filter(({ examples, required }) =>
        required && examples?.default.value === undefined
      )
      assert.deepStrictEqual(missing, [])
    }))

  it.effect("the OpenAPI description makes fields with a default optional and nullable", () =>
    Effect.gen(function*() {
      const { isSent, schemas } = yield* read
      const sent = schemas.filter(([name]) => isSent(name))
      assert.isAtLeast(sent.length, 8)
      for (const [name, { properties = {}, required = [] }] of sent) {
        for (const [field, property] of Object.entries(properties)) {
          // Generators treat a field with a default as always present.
          assert.notProperty(property, "default", `${name}.${field}`)
          const takesNull = property.type === undefined || property.type.includes("null")
          const mayBeUnset = !required.includes(field) && !["token", "expiresInMs", "to", "runKey"].includes(field)
          assert.strictEqual(takesNull || "$ref" in property, mayBeUnset || "$ref" in property, field)
        }
      }
    }))

  it.effect("the OpenAPI description types every integer that can exceed 32 bits as int64", () =>
    Effect.gen(function*() {
      const formats = new Set<unknown>()
      JSON.stringify((yield* read).description, (_, value) => {
        if ([value?.type].flat().includes("integer") && !(value.maximum < 2 ** 31)) formats.add(value.format)
        return value
      })
      assert.deepStrictEqual([...formats], ["int64"])
    }))

  it.effect("the OpenAPI description allows additional fields in responses, but not in requests", () =>
    Effect.gen(function*() {
      const { isSent, operations, schemas } = yield* read
      for (const [name, { additionalProperties, type }] of schemas as ReadonlyArray<[string, Schema & Property]>) {
        if (type === "object") assert.strictEqual(additionalProperties, isSent(name) ? false : undefined, name)
      }
      assert.notInclude(JSON.stringify(operations.map(({ responses }) => responses)), "additionalProperties")
    }))
})
