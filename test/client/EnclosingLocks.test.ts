/**
 * A program may load the client several times: by `import`, by `require`, and with its own `effect`. Work in one copy
 * must still see the locks acquired through another.
 */
import { assert, it } from "@effect/vitest"
import type * as Keeping from "../../src/client/EnclosingLocks.ts"

it("enclosingLocks returns the locks held through another copy of the library", async () => {
  const [one, other]: ReadonlyArray<typeof Keeping> = await Promise.all([
    import("../../src/client/EnclosingLocks.ts"),
    // @ts-expect-error: a different URL loads a separate module instance
    import("../../src/client/EnclosingLocks.ts?again")
  ])
  assert.notStrictEqual(one!.enclosingLocks, other!.enclosingLocks)
  const held = { loss: null, isWorking: true, grant: { name: "a", token: 7 } }
  await one!.runWhileHolding([held as never], async () => {
    assert.deepStrictEqual(other!.enclosingLocks()(), [{ name: "a", token: 7 }])
  })
  assert.deepStrictEqual(other!.enclosingLocks()(), [])
})
