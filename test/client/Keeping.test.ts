/**
 * A program may have the client library several times: its parts that `import` it, those that `require` it, and those
 * that use it with an `effect` of their own. Work in one copy still counts the locks that were taken with another.
 */
import { assert, it } from "@effect/vitest"
import type * as Keeping from "../../src/client/EnclosingLocks.ts"

it("counts the locks of the surrounding work also when another copy of the library holds them", async () => {
  const [one, other]: ReadonlyArray<typeof Keeping> = await Promise.all([
    import("../../src/client/EnclosingLocks.ts"),
    // @ts-expect-error: another URL is another module
    import("../../src/client/EnclosingLocks.ts?again")
  ])
  assert.notStrictEqual(one!.enclosingLocks, other!.enclosingLocks)
  const held = { loss: null, facts: { name: "a", token: 7 } }
  await one!.runWhileHolding([held as never], async () => {
    assert.deepStrictEqual(other!.enclosingLocks()(), [{ name: "a", token: 7 }])
  })
  assert.deepStrictEqual(other!.enclosingLocks()(), [])
})
