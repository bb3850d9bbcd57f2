/** The API events of runs, from a real lock table. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { WatchEvent } from "../../../src/api/Events.ts"
import { toWatchEvent } from "../../../src/server/events/EventBatch.ts"
import { acquire, complete, queue, release } from "../../lock/support/commands.ts"
import { Story } from "../../lock/support/Story.ts"

it("the events of a run have its key, and its end says whether it completed the key", () => {
  const story = new Story({ ann: 9, bob: 9, cy: 9 })
  const key = { runKey: "k" }
  const runs = [acquire("a", "ann", key), queue("b", "bob", key), queue("c", "cy", key)]
  story.at(0, ...runs, release("failed", "ann", 1), complete("done", "bob", 2))
  const events = story.table.takeEvents().map((payload) => toWatchEvent({ payload, position: { index: 1, n: 0 } }))
  const summaries = events.map(({ data, event }) => {
    const { completed, label, reason, runKey } = data as Record<string, unknown>
    return [event, label, runKey, reason, completed].filter((part) => part !== undefined).join(" ")
  })
  assert.deepStrictEqual(summaries, [
    "granted ann k",
    "queued bob k",
    "queued cy k",
    "released ann k released false",
    "granted bob k",
    "released bob k released true",
    "left cy k already-done"
  ])
  assert.strictEqual(
    JSON.stringify(events.map((event) => Schema.encodeSync(WatchEvent)(event))),
    JSON.stringify(events)
  )
})
