/**
 * An enum that later releases may extend. A node sends only the listed values, and a reader accepts any string.
 */
import { Schema } from "effect"

export const openEnum = <const Known extends ReadonlyArray<string>>(
  known: Known
): Schema.Codec<Known[number], string> =>
  Schema.String.check(Schema.makeFilter(() => true, { toJsonSchema: () => ({ enum: known }) })) as never
