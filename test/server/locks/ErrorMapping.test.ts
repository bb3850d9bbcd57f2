/** The errors for requests that got no reply from the cluster. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { RequestFailed } from "../../../src/node/NodeErrors.ts"
import { orUnavailable, orUnreadable } from "../../../src/server/locks/ErrorMapping.ts"

describe("The error for a request without a reply", () => {
  it.effect.each(["no-leader", "overloaded"] as const)(
    "the %s error says `Nothing was done` for a write, but not for a read",
    (reason) =>
      Effect.gen(function*() {
        const failed = Effect.fail(new RequestFailed({ reason }))
        const [read, change] = [yield* Effect.flip(orUnreadable(failed)), yield* Effect.flip(orUnavailable(failed))]
        assert.strictEqual(read._tag, change._tag)
        assert.match(change.detail, /Nothing was done\.$/)
        assert.notInclude(read.detail, "Nothing was done")
      })
  )
})
