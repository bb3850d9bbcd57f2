/**
 * Flattens the OpenAPI document into entries: routes, operation ids, parameters, schema names, fields and constraints.
 */
import { Predicate } from "effect"

export const openApiEntries = (document: object): ReadonlyArray<string> => {
  const { components, paths } = document as Record<"components" | "paths", Record<string, Record<string, unknown>>>
  return [
    ...Object.entries(paths).flatMap(([path, operations]) =>
      Object.entries(operations).flatMap(([method, operation]) =>
        flatten(`${method.toUpperCase()} ${path} `, operation)
      )
    ),
    ...Object.entries(components).flatMap(([kind, named]) =>
      Object.entries(named).flatMap(([name, component]) => flatten(`${kind} ${name} `, component))
    )
  ]
}

const prose = new Set(["description", "summary", "title", "example", "examples"])

const flatten = (path: string, node: unknown): ReadonlyArray<string> => {
  // Order is irrelevant in every list of the document, so elements share the path of their list.
  if (Array.isArray(node)) return node.flatMap((element) => flatten(path, element))
  if (!Predicate.isObject(node)) return [`${path}: ${JSON.stringify(node)}`]
  const here = "in" in node && "name" in node ? `${path}(${String(node["in"])} ${String(node["name"])})` : path
  return Object.entries(node).flatMap(([key, value]) => {
    if (prose.has(key) || value === undefined) return []
    if (key === "properties") return Object.entries(value as object).flatMap((field) => fieldEntries(here, ...field))
    // A schema that becomes one alternative of a union keeps its entries.
    return flatten(/^(anyOf|oneOf|allOf|schema|content)$/.test(key) ? here : `${here}/${key}`, value)
  })
}

/** The title of a problem is declared as a constant, but it is human-readable text. */
const fieldEntries = (path: string, name: string, schema: unknown): ReadonlyArray<string> =>
  name === "title" ? [`${path}.title`] : flatten(`${path}.${name}`, schema)
