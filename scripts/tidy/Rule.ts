/**
 * A project-specific source rule: a predictable check of one file. Anything that the formatter, linter or compiler
 * already checks does not belong here.
 */
import type { Source } from "./Source.ts"

export interface Finding {
  readonly line: number
  readonly message: string
}

export interface Rule {
  readonly name: string
  readonly appliesTo: (path: string) => boolean
  readonly find: (source: Source) => ReadonlyArray<Finding>
}
