/**
 * The query options for listing locks: paginated by name, or the top results in another order.
 */
import { Schema } from "effect"
import type { Fields } from "./FieldSchemas.ts"
import { lockCursor, pageQuery } from "./Pagination.ts"

const makeLockPageOptions = (fields: Fields) =>
  Schema.Struct({ prefix: Schema.optionalKey(fields.prefix), ...pageQuery(fields, lockCursor) })
export type LockPageOptions = ReturnType<typeof makeLockPageOptions>["Type"]

export const makeSearchOptions = (fields: Fields) =>
  Schema.Struct({
    ...makeLockPageOptions(fields).fields,
    contains: Schema.optionalKey(fields.contains),
    holder: Schema.optionalKey(fields.holder),
    order: Schema.optionalKey(fields.order)
  }).check(
    Schema.makeFilter(({ cursor, order = "name" }) =>
      cursor === undefined || order === "name" ? undefined : { path: ["cursor"], issue: "requires ordering by name" }
    )
  )
export type SearchOptions = ReturnType<typeof makeSearchOptions>["Type"]
