/**
 * The outbox, which wakes the sending fiber once for all calls of an event-loop iteration.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Scheduler } from "effect"
import { Outbox } from "../../src/client/engine/Outbox.ts"
import type { Call } from "../../src/client/engine/PendingCall.ts"

const callOf = (id: number) => ({ id, isInOutbox: false }) as Call

const makeOutbox = () => {
  const scheduler = new Scheduler.MixedScheduler().makeDispatcher()
  const outbox = new Outbox(scheduler)
  const batches: Array<ReadonlyArray<number>> = []
  const takeBatch = Effect.map(outbox.ready, () => batches.push(outbox.takeAll().map(({ id }) => id)))
  return { outbox, batches, startSender: () => Effect.runFork(takeBatch), endIteration: () => scheduler.flush() }
}

describe("Outbox", () => {
  it("the calls of one iteration form one batch, in order and without duplicates", () => {
    const { batches, endIteration, outbox, startSender } = makeOutbox()
    const [first, second] = [callOf(1), callOf(2)]
    startSender()
    for (const call of [first, second, first]) outbox.add(call)
    assert.isEmpty(batches)
    endIteration()
    outbox.add(first)
    startSender()
    endIteration()
    assert.deepStrictEqual(batches, [[1, 2], [1]])
  })

  it("a call stays in the outbox for the next sender if the waiting sender is interrupted", () => {
    const { batches, endIteration, outbox, startSender } = makeOutbox()
    const interrupted = startSender()
    outbox.add(callOf(1))
    interrupted.interruptUnsafe()
    endIteration()
    assert.isEmpty(batches)
    startSender()
    endIteration()
    assert.deepStrictEqual(batches, [[1]])
  })
})
