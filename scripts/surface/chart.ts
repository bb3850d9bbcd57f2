/**
 * The values of the Helm chart: their defaults, and the keys, types and enum members that its schema accepts.
 */
import { Predicate } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"

interface JsonSchema {
  readonly $ref?: string
  readonly type?: string | ReadonlyArray<string>
  readonly enum?: ReadonlyArray<unknown>
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly additionalProperties?: JsonSchema | boolean
  readonly propertyNames?: JsonSchema
  readonly items?: JsonSchema
  readonly definitions?: Readonly<Record<string, JsonSchema>>
}

export const chartEntries = (root: string): ReadonlyArray<string> => {
  const read = (file: string) => readFileSync(join(root, "deploy/helm/holdfast", file), "utf8")
  const schema: JsonSchema = JSON.parse(read("values.schema.json"))
  return [...defaultsIn(parse(read("values.yaml")), "values"), ...acceptedBy(schema, "values", schema)]
}

const defaultsIn = (value: unknown, path: string): ReadonlyArray<string> =>
  Predicate.isObject(value) && Object.keys(value).length > 0
    ? Object.entries(value).flatMap(([key, field]) => defaultsIn(field, `${path}.${key}`))
    : [`${path} default: ${JSON.stringify(value)}`]

const acceptedBy = (
  schema: JsonSchema | boolean | undefined,
  path: string,
  root: JsonSchema
): ReadonlyArray<string> => {
  if (typeof schema !== "object") return []
  if (schema.$ref !== undefined) return acceptedBy(root.definitions![schema.$ref.split("/").at(-1)!], path, root)
  return [
    ...[schema.type ?? []].flat().map((type) => `${path} type: ${type}`),
    ...(schema.enum ?? []).map((member) => `${path} accepts: ${JSON.stringify(member)}`),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, field]) => acceptedBy(field, `${path}.${key}`, root)),
    ...acceptedBy(schema.additionalProperties, `${path}.*`, root),
    ...acceptedBy(schema.propertyNames, `${path} key`, root),
    ...acceptedBy(schema.items, `${path}[]`, root)
  ]
}
