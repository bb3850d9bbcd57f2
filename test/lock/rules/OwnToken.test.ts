/**
 * A client may release a lock without its token. The leader resolves the token before logging the command.
 */
import { assert, it } from "@effect/vitest"
import type { Release } from "../../../src/lock/LockCommand.ts"
import { acquire, queue, release } from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const own = (session: string): Release => release("r", session, 0, { owner: "" })

const sessions = { ann: 900_000, bob: 900_000 }

it("A release without a token ends its owner's current grant", () => {
  const { table } = new Story(sessions)
  table.apply(1, [acquire("a", "ann"), queue("b", "bob")])
  const written = table.prepareForLog(own("ann"), false)
  assert.deepStrictEqual<unknown>(written, release("r", "ann", 1, { owner: "" }))
  assert.deepStrictEqual<unknown>(table.apply(2, [written])[0], {
    request: "r",
    reply: { _tag: "Released", ended: true }
  })
})

it("A release without a token does not end a later grant of the same owner", () => {
  const story = new Story(sessions)
  story.at(1, acquire("a", "ann"))
  const written = story.table.prepareForLog(own("ann"), false)
  story.at(2, release("first", "ann", 1), acquire("again", "ann"))
  assert.deepStrictEqual(story.at(3, written as Release), ["r: was over"])
  assert.strictEqual(story.look(), "held by ann#2")
})

it.each(["bob", "cy", "nobody"])(
  "A release without a token by non-holder %s has no effect",
  (session) => {
    const story = new Story({ ...sessions, cy: 900_000 })
    story.at(1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(story.at(2, story.table.prepareForLog(own(session), false)), ["r: was over"])
    assert.strictEqual(story.look(), "held by ann#1, 1 wait")
  }
)
