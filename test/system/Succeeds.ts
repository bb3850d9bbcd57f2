/** Declares a test whose assertions are in another module or program, such as a linter or a package's unit tests. */
import { it } from "@effect/vitest"
import type { Effect, Scope } from "effect"
import { has, type Prerequisite } from "../support/Prerequisite.ts"

export const itSucceeds = <E>(
  title: string,
  work: Effect.Effect<unknown, E, Scope.Scope>,
  ...needs: ReadonlyArray<Prerequisite>
): void => it.live.runIf(has(...needs))(title, () => work)
