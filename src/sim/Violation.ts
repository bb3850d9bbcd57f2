/**
 * The error of a run that violated an invariant. Its message includes the seed that reproduces the run.
 */
import type { Scenario } from "./Scenario.ts"

export class Violation extends Error {
  readonly atMillis: number
  readonly rule: string

  constructor(scenario: Pick<Scenario, "seed">, atMillis: number, cause: unknown) {
    const rule = cause instanceof Error ? cause.message : String(cause)
    super(`seed ${scenario.seed} at ${Math.round(atMillis)} ms: ${rule}`, { cause })
    this.name = "Violation"
    this.atMillis = atMillis
    this.rule = rule
  }
}

/** Runs a check, and prefixes any error with the name of the invariant. */
export const checked = (name: string, check: () => void): void => {
  try {
    check()
  } catch (cause) {
    throw named(name, cause)
  }
}

/**
 * Runs a check on each invariant, and prefixes any error with that invariant's name. One `try` covers the whole loop
 * for speed, because more than ten invariants run after every step of every node.
 */
export const checkedAll = <I extends { readonly name: string }>(
  all: ReadonlyArray<I>,
  check: (one: I) => void
): void => {
  let current = ""
  try {
    for (const one of all) {
      current = one.name
      check(one)
    }
  } catch (cause) {
    throw named(current, cause)
  }
}

const named = (name: string, cause: unknown): Error =>
  new Error(`${name}: ${cause instanceof Error ? cause.message : cause}`, { cause })
