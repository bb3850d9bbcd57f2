/**
 * Lock events report the start and end of each grant and wait exactly once, in order, with a reason.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { LockEvent } from "../../../src/lock/LockEvent.ts"
import {
  abandon,
  acquire,
  acquireImplicit,
  end,
  free,
  queue,
  release,
  setValue,
  tick,
  token
} from "../support/commands.ts"
import { Story } from "../support/Story.ts"

const formatEvent = ({ kind, label, lock, millis, queueLength, reason, token }: LockEvent): string =>
  [kind, `${lock}${token === null ? "" : `#${token}`}`, label, reason, `${millis}`, `${queueLength} wait`].filter(
    Boolean
  )
    .join(" ")

/** Applies one entry and returns its events. */
const at = (story: Story, time: number, ...commands: ReadonlyArray<LockCommand>) => {
  story.at(time, ...commands)
  return story.table.takeEvents().map(formatEvent)
}

const sessions = { ann: 1_000, bob: 9_000, cy: 9_000 }

describe("Lock events", () => {
  it("lock events report a grant, a wait, a release and the next grant, with their durations", () => {
    const story = new Story(sessions)
    assert.deepStrictEqual(at(story, 1, acquire("a", "ann"), queue("b", "bob")), [
      "granted l#1 ann 0 0 wait",
      "queued l bob 0 1 wait"
    ])
    assert.deepStrictEqual(at(story, 50, release("r", "ann", 1)), [
      "released l#1 ann released 49 1 wait",
      "granted l#2 bob 49 0 wait"
    ])
    assert.deepStrictEqual(at(story, 60, tick), [])
  })

  it("lock events report a value change by the holder", () => {
    const story = new Story(sessions)
    at(story, 1, acquire("a", "ann"))
    assert.deepStrictEqual(at(story, 2, setValue("v", "ann", 1, "new"), setValue("w", "bob", 1, "no holder")), [
      "changed l#1 ann 0 0 wait"
    ])
  })

  it("lock events carry the leader's wall-clock time, or 0 if none has been logged", () => {
    const { table } = new Story(sessions)
    table.apply(1, [acquire("a", "ann")])
    assert.deepStrictEqual(table.takeEvents().map(({ wallMillis }) => wallMillis), [0])
    table.apply(50, [release("r", "ann", 1)], { wallMillis: 1_700_000_000_123, historyMax: 10 })
    assert.deepStrictEqual(table.takeEvents().map(({ wallMillis }) => wallMillis), [1_700_000_000_123])
  })

  it("lock events are not repeated when a waiter or holder retries", () => {
    const story = new Story(sessions)
    at(story, 1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(at(story, 2, acquire("a2", "ann"), queue("b2", "bob"), release("x", "cy", 1)), [])
  })

  it("a rejected non-blocking acquire emits an event only if the same client was already in the queue", () => {
    const story = new Story(sessions)
    at(story, 1, acquire("a", "ann"), queue("b", "bob"))
    assert.deepStrictEqual(at(story, 5, acquire("c", "cy")), [])
    assert.deepStrictEqual(at(story, 6, acquire("b2", "bob")), ["left l bob withdrawn 5 0 wait"])
  })

  it("lock events report a revocation notice only when it shortens the holder's remaining time", () => {
    const story = new Story(sessions)
    at(story, 1, acquire("a", "ann"), acquire("m", "bob", { lock: "m" }), acquire("n", "bob", { lock: "n" }))
    const ask = (request: string, withinMs: number) => free(request, "l", { withinMs, notifiableTokens: [token(1)] })
    assert.deepStrictEqual(at(story, 2, ask("f", 5_000), ask("g", 6_000), ask("h", 4_000)), [
      "notice l#1 ann 5000 0 wait",
      "notice l#1 ann 4000 0 wait"
    ])
    assert.deepStrictEqual(at(story, 3, free("i", "m", { withinMs: 5_000 }), free("j", "m", { dryRun: true })), [
      "notice m#2 bob 14000 0 wait",
      "notice n#3 bob 14000 0 wait"
    ])
  })

  it("lock events give the reason why a wait ended", () => {
    const story = new Story({ ann: 9_000, bob: 500, cy: 9_000, dee: 9_000, eve: 9_000 })
    const given = queue("d", "dee")
    at(
      story,
      0,
      acquire("a", "ann"),
      queue("b", "bob"),
      acquire("c", "cy", { waitMs: 100 }),
      given,
      queue("e", "eve")
    )
    assert.deepStrictEqual(at(story, 101), ["left l cy timeout 101 3 wait"])
    assert.deepStrictEqual(at(story, 200, abandon("x", given)), ["left l dee withdrawn 200 2 wait"])
    assert.deepStrictEqual(at(story, 300, end("eve")), ["left l eve session-ended 300 1 wait"])
    assert.deepStrictEqual(at(story, 501), ["left l bob session-expired 501 0 wait"])
  })

  it("lock events give the reason why a grant ended", () => {
    const story = new Story({ ann: 9_000, bob: 500, cy: 9_000, dee: 9_000 })
    at(story, 0, acquire("a", "ann", { lock: "k", maxHoldMs: 100 }), acquire("b", "bob", { lockDelayMs: 50 }))
    at(story, 0, queue("c", "cy"))
    assert.deepStrictEqual(at(story, 101), ["expired k#1 ann max-hold 101 0 wait"])
    assert.deepStrictEqual(at(story, 501), ["expired l#2 bob session-expired 501 1 wait"])
    assert.deepStrictEqual(at(story, 552), ["granted l#3 cy 552 0 wait"])
    assert.deepStrictEqual(at(story, 600, end("cy")), ["released l#3 cy session-ended 48 0 wait"])
    const made = acquireImplicit("m", "eve")
    at(story, 700, made)
    assert.deepStrictEqual(at(story, 710, abandon("x", made)), ["released l#4 eve withdrawn 10 0 wait"])
  })

  it("takeEvents returns only the latest entry's events, and returns them once", () => {
    const story = new Story(sessions)
    story.at(1, acquire("a", "ann"))
    assert.deepStrictEqual(at(story, 2, acquire("b", "bob", { lock: "k" })), ["granted k#2 bob 0 0 wait"])
    assert.deepStrictEqual(story.table.takeEvents(), [])
  })
})
