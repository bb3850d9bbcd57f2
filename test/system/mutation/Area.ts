/** An area of the code that safety depends on, and the tool that mutates it. No tool modifies the work tree. */
import type { Effect, Scope } from "effect"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import type { CommandFailed } from "../../support/Process.ts"

/** An `invalid` mutant does not compile, and is not counted. A mutant that no test reaches has `survived`. */
export type Outcome = "detected" | "survived" | "invalid"

export interface Mutant {
  /** The path from the root of the repository. */
  readonly file: string
  /** The first line of a file is 1. */
  readonly line: number
  /** Describes the mutation in one line and without a position, such as `a < b -> a <= b`. */
  readonly change: string
  /** Runs the area's tests with this mutation. */
  readonly test: Effect.Effect<Outcome, CommandFailed>
}

/** A mutant that changes no observable behavior. An entry must match exactly one mutant. */
export interface Equivalent {
  /** The end of the mutant's path, such as its file name. */
  readonly file: string
  /** A part of the text of the mutant's line. */
  readonly source: string
  readonly change: string
  readonly reason: string
}

export interface Area {
  /** The value of `--area`. */
  readonly name: string
  readonly needs: ReadonlyArray<Prerequisite>
  /** Installs the tool, checks that the unmutated tests pass, and lists all mutants in a repeatable order. */
  readonly mutants: Effect.Effect<ReadonlyArray<Mutant>, CommandFailed, Scope.Scope>
  readonly equivalents: ReadonlyArray<Equivalent>
}

/** The time after which a mutant counts as detected. A busy machine alone must not reach it. */
export const timeoutMillisFor = (unmutatedMillis: number): number => Math.ceil(20_000 + 5 * unmutatedMillis)
