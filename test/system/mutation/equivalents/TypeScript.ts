/** The equivalent mutants of each TypeScript area. */
import type { Equivalent } from "../Area.ts"

export const equivalents: Readonly<Record<string, ReadonlyArray<Equivalent>>> = {}
