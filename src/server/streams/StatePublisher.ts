/**
 * Publishes the changes of a node's state to its connected clients. One fiber polls for all of them, and notifies them
 * in batches: thousands of writes just after an election would delay the heartbeats, and cause another election.
 */
import { Effect, Equal, Latch, type Scope } from "effect"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"
import { forEachInBatches } from "../../time/InBatches.ts"
import { ClientDrain } from "./ClientDrain.ts"

/** Calls `send` with the current state, and then after each change. Intermediate states may be skipped. */
export type Subscribe<State> = (send: (state: State) => void) => Effect.Effect<void, never, Scope.Scope>

interface Subscriber<State> {
  readonly send: (state: State) => void
  sent: State
}

const pollMillis = 250
const batchMillis = 10
export const batchSize = 32

/**
 * The fraction of a drain over which the notifications are spread. Each notified client dials another node, and a
 * faster pace can saturate the cluster. A client switches at once, so the end of the drain closes only spares.
 */
const drainShare = 0.8

export const make = Effect.fnUntraced(function*<State>(read: Effect.Effect<State>) {
  const drain = yield* ClientDrain
  const subscribers = new Set<Subscriber<State>>()
  /** In the order of notification, so that frequent changes starve no subscriber. */
  const outdated = new Set<Subscriber<State>>()
  const hasSubscribers = yield* Latch.make()
  let latest: State | undefined
  /** The batches that the latest change takes, however many clients disconnect meanwhile. */
  let batches = 0

  const observe = Effect.map(read, (state) => {
    if (latest !== undefined && Equal.equals(state, latest)) return latest
    for (const subscriber of subscribers) outdated.add(subscriber)
    batches = outdated.size / batchSize
    return latest = state
  })
  const pause = Effect.suspend(() =>
    Effect.sleep(
      drain.isActive() ? Math.min(pollMillis, Math.ceil(drainShare * drain.millisMax / batches)) : batchMillis
    )
  )
  const publish = Effect.gen(function*() {
    yield* Effect.andThen(CoalescedTimers.pause(pollMillis), observe)
    yield* forEachInBatches(outdated, { batchSize, pause: Effect.andThen(pause, observe) }, (subscriber) => {
      outdated.delete(subscriber)
      if (!Equal.equals(subscriber.sent, latest)) subscriber.send(subscriber.sent = latest!)
    })
    if (subscribers.size === 0) hasSubscribers.closeUnsafe()
  })
  yield* Effect.forkScoped(Effect.forever(hasSubscribers.whenOpen(publish)))

  const add = (subscriber: Subscriber<State>) => {
    subscriber.send(subscriber.sent)
    subscribers.add(subscriber)
    return subscriber
  }
  const remove = (subscriber: Subscriber<State>) =>
    Effect.sync(() => {
      subscribers.delete(subscriber)
      outdated.delete(subscriber)
    })
  const subscribe: Subscribe<State> = (send) =>
    Effect.acquireRelease(Effect.map(observe, (sent) => add({ send, sent })), remove).pipe(
      Effect.andThen(hasSubscribers.open),
      Effect.asVoid
    )
  return subscribe
})
