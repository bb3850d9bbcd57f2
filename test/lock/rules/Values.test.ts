/**
 * The value of a grant: only its session can change it, and all readers see the latest value.
 */
import { assert, describe, it } from "@effect/vitest"
import { acquire, name, renew, setValue } from "../support/commands.ts"
import { bytesOf, restored } from "../support/snapshots.ts"
import { Story } from "../support/Story.ts"

const valueOf = ({ table }: Pick<Story, "table">) => table.lock(name("l"), table.time).holders[0]?.value

describe("The value of a grant", () => {
  it("a grant's value can be changed repeatedly, but only by its session", () => {
    const story = new Story({ ann: 1_000, bob: 1_000 })
    story.at(0, acquire("a", "ann"))
    const bytes = story.table.bytes()
    assert.deepStrictEqual(story.at(1, setValue("v", "ann", 1, "10.0.0.1")), ["v: ValueSet"])
    assert.deepStrictEqual(story.at(1, setValue("v", "ann", 1, "10.0.0.2")), ["v: ValueSet"])
    const others = [setValue("b", "bob", 1, "b"), setValue("c", "ann", 2, "c"), setValue("d", "ann", 1, "d", "other")]
    assert.deepStrictEqual(story.at(1, ...others), ["b: NotHolder", "c: NotHolder", "d: NotHolder"])
    assert.strictEqual(valueOf(story), "10.0.0.2")
    assert.strictEqual(valueOf({ table: restored([bytesOf(story.table)]) }), "10.0.0.2")
    assert.isAbove(story.table.bytes(), bytes)
    story.at(900, renew("bob"))
    story.at(1_001)
    assert.deepStrictEqual(story.at(1_001, setValue("v", "ann", 1, "late")), ["v: NotHolder"])
  })
})
