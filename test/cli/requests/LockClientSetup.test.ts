/**
 * The message and the exit code of a failed acquire.
 */
import { assert, it } from "@effect/vitest"
import { acquireFailure } from "../../../src/cli/requests/LockClientSetup.ts"
import { Unavailable } from "../../../src/client/ClientErrors.ts"
import { twoClustersMessage } from "../../../src/client/engine/CallErrors.ts"

it("an acquire that fails because the addresses reach two clusters names them, and any other outage does not", () => {
  const failureOf = (message: string) => acquireFailure("a")(new Unavailable({ message }))
  const conflict = twoClustersMessage([["h:1", "x"], ["h:2", "y"]])
  assert.propertyVal(failureOf(conflict), "code", 69)
  assert.strictEqual(failureOf(conflict).message, `"a" was not granted: ${conflict}; see holdfast status`)
  assert.include(failureOf("no node is reachable").message, "the cluster did not respond in time")
})
