/**
 * Pagination. A page ends with a cursor, which the request for the next page repeats.
 *
 * A cursor is opaque base64url, so its content may change. The node stores no state for it. If the list changes between
 * two pages, each entry that exists throughout appears exactly once.
 */
import { Effect, Schema, SchemaIssue, SchemaTransformation } from "effect"
import type { Fields } from "./Fields.ts"

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

const opaque = Schema.Uint8ArrayFromBase64Url.pipe(
  Schema.decodeTo(
    Schema.String,
    SchemaTransformation.transformEffect({
      decode: (bytes, options) =>
        Effect.try({
          try: () => utf8.decode(bytes),
          catch: () => new SchemaIssue.InvalidValue({ expected: "base64url of UTF-8" }, bytes, options)
        }),
      encode: (text) => Effect.succeed(new TextEncoder().encode(text))
    })
  )
)

const description = "An opaque cursor for the next page"

/** The name of the last lock on the page. */
export const lockCursor = opaque.annotate({ description })

/** The creation number of the last session on the page. */
export const sessionCursor = opaque.pipe(
  Schema.decodeTo(Schema.Natural, SchemaTransformation.numberFromString)
).annotate({ description })

/** The query of a list: the page size, the cursor and the read consistency. */
export const pageQuery = <Cursor extends Schema.Top>(fields: Fields, cursor: Cursor) => ({
  limit: fields.limit,
  cursor: Schema.optionalKey(cursor),
  consistency: fields.consistency
})
