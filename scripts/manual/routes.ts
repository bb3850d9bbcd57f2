/** Generates the table of HTTP routes from the OpenAPI document. */
import { OpenApi } from "effect/http-api"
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

export const routesOf = (document: Document): Table["rows"] =>
  Object.entries(document.paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => [
      `\`${method.toUpperCase()} ${path}\``,
      operation.summary,
      codeList(fieldsOf(document, operation))
    ])
  )

export const routesTable = (): Table => ({
  source: "src/api/Api.ts",
  columns: ["request", "description", "fields"],
  rows: routesOf(OpenApi.fromApi(Api) as unknown as Document)
})
