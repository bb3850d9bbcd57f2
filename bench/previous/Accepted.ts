/** The differences from the previous release that are intended, each with its changelog entry. */
import type { Accepted } from "./Verdict.ts"

export const accepted: ReadonlyArray<Accepted> = []
