/** Conditional changes of several locks. `Transactions.model.test.ts` compares them with the specification. */
import { assert, describe, it } from "@effect/vitest"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import { name, release, renew } from "../support/commands.ts"
import { Story } from "../support/Story.ts"
import { take, transact } from "../support/transactions.ts"

const [lock, session] = [name("l"), SessionHash.make("s")]

const held = (): Story => {
  const story = new Story()
  story.at(0, transact("t", [], [take("l", "s", 1_000)]))
  return story
}

describe("A transaction", () => {
  it("a transaction conflicts if the lock was renewed after its deadline was read", () => {
    const story = held()
    const deadline = story.table.keys([lock], 0).keys[0]!.holder!.deadline!
    story.at(5, renew("s"))
    const steal = transact("t", [{ lock, session, deadline }], [{ _tag: "Release", lock, session }])
    assert.deepStrictEqual([story.at(6, steal), story.look()], [["t: Conflict"], "held by s#1"])
  })

  it("a transaction acquires none of its locks if one is in use or the account's limit is reached", () => {
    const story = held()
    assert.deepStrictEqual(story.at(1, transact("t", [], [take("a", "sa"), take("l", "sl")])), ["t: Conflict"])
    story.table.limit(() => ({ locks: 1 }))
    const two = ["a", "b"].map((one) => ({ ...take(one, one), account: "crew" }))
    assert.deepStrictEqual([story.at(2, transact("t", [], two)), story.look("a")], [["t: LimitReached"], "free"])
  })

  it("a transaction with `newSession` keeps the token, and only the new session can release the lock", () => {
    const story = held()
    const newSession = SessionHash.make("next")
    story.at(1, transact("t", [], [{ _tag: "Update", lock, session, value: "new", newSession }]))
    assert.deepStrictEqual(story.at(2, release("old", "s", 1), release("new", "next", 1)), [
      "old: NotHolder",
      "new: Released"
    ])
  })
})
