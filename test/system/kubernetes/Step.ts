/** Tests that share a fixture and build on each other. After a failure, the remaining steps are skipped. */
import { Effect, Exit, Scope } from "effect"
import { afterAll, beforeAll, it } from "vitest"

export type Step<Fixture> = (title: string, body: (fixture: Fixture) => Promise<unknown>) => void

/** Starts the fixture for the current suite, and returns the function that adds a step. */
export const stepsOn = <Fixture, E>(start: Effect.Effect<Fixture, E, Scope.Scope>): Step<Fixture> => {
  const scope = Scope.makeUnsafe()
  let fixture: Fixture
  let hasFailed = false
  beforeAll(async () => {
    fixture = await Effect.runPromise(
      Scope.provide(start, scope).pipe(Effect.onError((cause) => Scope.close(scope, Exit.failCause(cause))))
    )
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return (title, body) =>
    it(title, async ({ onTestFailed, skip }) => {
      skip(hasFailed, "an earlier step has failed")
      onTestFailed(() => void (hasFailed = true))
      await body(fixture)
    })
}
