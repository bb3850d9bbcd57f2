/** Generates the table of HTTP routes from the OpenAPI document. */
import { OpenApi } from "effect/http-api"
import { isDeepStrictEqual } from "node:util"
import { Api } from "../../src/api/Api.ts"
import { codeList, type Table } from "./table.ts"

interface Schema {
  readonly $ref?: string
  readonly anyOf?: ReadonlyArray<Schema>
  readonly properties?: Readonly<Record<string, unknown>>
  readonly required?: ReadonlyArray<string>
}

interface Operation {
  readonly summary: string
  readonly parameters?: ReadonlyArray<{ readonly name: string; readonly in: string; readonly required?: boolean }>
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> }
}

interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

const variantsOf = (document: Document, schema: Schema): ReadonlyArray<Schema> => {
  if (schema.$ref !== undefined) {
    return variantsOf(document, document.components.schemas[schema.$ref.split("/").at(-1)!]!)
  }
  return schema.anyOf?.flatMap((variant) => variantsOf(document, variant)) ?? [schema]
}

const marked = (name: string, isRequired: boolean | undefined): string => isRequired ? name : `${name}?`

/** A field of the body is required only if every variant of the body requires it. */
const fieldsOf = (document: Document, { parameters = [], requestBody }: Operation): ReadonlyArray<string> => {
  const variants = Object.values(requestBody?.content ?? {}).flatMap(({ schema }) => variantsOf(document, schema))
  const names = new Set(variants.flatMap(({ properties = {} }) => Object.keys(properties)))
  return [
    ...parameters.filter((parameter) => parameter.in === "query").map(({ name, required }) => marked(name, required)),
    ...Array.from(names, (name) => marked(name, variants.every(({ required }) => required?.includes(name))))
  ]
}

/** The path of the route that takes a lock's name as a field instead. */
const withoutName = (method: string, path: string): string =>
  path.replace("/locks/{name}", method === "get" ? "/lock" : "/locks")

/** Two routes share a row if their fields differ only in the lock's name. */
export const routesOf = (document: Document): Table["rows"] => {
  const routes = Object.entries(document.paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => ({
      method,
      path,
      summary: operation.summary,
      fields: fieldsOf(document, operation)
    }))
  )
  const twinOf = ({ fields, method, path }: typeof routes[number]) =>
    routes.find((other) =>
      other.method === method && other.path === withoutName(method, path) &&
      isDeepStrictEqual(other.fields, ["name", ...fields])
    )
  const twins = new Set(routes.map(twinOf))
  return routes.filter((route) => !twins.has(route)).map((route) => {
    const [request, twin] = [`\`${route.method.toUpperCase()} ${route.path}\``, twinOf(route)]
    return [twin ? `${request} or \`${twin.path}\`` : request, route.summary, codeList(route.fields)]
  })
}

export const routesTable = (): Table => ({
  source: "src/api/Api.ts",
  columns: ["request", "description", "fields"],
  rows: routesOf(OpenApi.fromApi(Api) as unknown as Document)
})
