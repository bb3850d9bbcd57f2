/**
 * Cursor-based pagination. Each page includes a cursor, which the client sends to request the next page.
 *
 * A cursor is an opaque base64url string whose format may change. The node stores no state for cursors. If the list
 * changes between two pages, every entry that exists throughout still appears exactly once.
 */
import { Effect, Schema, SchemaIssue, SchemaTransformation } from "effect"
import type { Fields } from "./FieldSchemas.ts"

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

/** The cursor for lists of locks. It encodes the name of the last lock on the page. */
export const lockCursor = opaque.annotate({ description })

/** The cursor for lists of clients. It encodes the sort key of the last client on the page. */
export const clientCursor = opaque.annotate({ description })

const opaqueNumber = opaque.pipe(Schema.decodeTo(Schema.Natural, SchemaTransformation.numberFromString))

/** The cursors for lists of sessions and connections. They encode the sequence number of the last entry on the page. */
export const sessionCursor = opaqueNumber.annotate({ description })
export const connectionCursor = opaqueNumber.annotate({ description })

/** The query parameters of a paginated list: the page size, the cursor and the read consistency. */
export const pageQuery = <Cursor extends Schema.Top>(fields: Fields, cursor: Cursor) => ({
  limit: fields.limit,
  cursor: Schema.optionalKey(cursor),
  consistency: fields.consistency
})
