/**
 * Streams lock events to any number of watchers, as this node applies them.
 *
 * A stream delivers every event after its starting position, in order and exactly once, or reports a gap. Each watcher
 * reads the node's ring buffer at its own pace, and nothing is buffered per watcher. A watcher that falls behind the
 * buffer is disconnected with the reason `too-slow`. Watchers with the same filter share their batches.
 */
import { type Array, Cause, Context, Effect, Layer, type Pull, Stream } from "effect"
import type { WatchEvent, WatchOptions } from "../../api/Events.ts"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Overloaded } from "../../api/Problems.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { makeView, type View } from "./BatchReader.ts"
import { type Batch, positionOf } from "./EventBatch.ts"
import { type FanOut, makeFanOut } from "./FanOut.ts"
import { type Log, makeWatcher, type Watcher } from "./Watcher.ts"
import { WatcherLimits, type WatcherQuota } from "./WatcherLimits.ts"

/** A watcher's permissions and quota, as determined by the authorization layer. */
export interface WatcherAccess {
  /** The names and prefixes (ending in `*`) that the watcher may read. Called again for each batch. */
  readonly scopes: () => ReadonlyArray<string>
  /** An effect that fails when the watcher loses its permission. The event stream then fails too. */
  readonly untilDenied: Effect.Effect<never>
  readonly quota: WatcherQuota
}

export class Events extends Context.Service<Events, {
  /**
   * Opens an event stream. The stream first reports its starting position, and then periodically reports its current
   * position. If `audience` is omitted, no permission filter is applied, and the stream has all events for the prefix.
   */
  readonly watch: (
    options: WatchOptions,
    audience?: WatcherAccess
  ) => Effect.Effect<Stream.Stream<Batch>, Overloaded>
  /** Whether this node's state is stale. Every stream then ends with the reason `stopping`. */
  readonly isStale: () => boolean
  /** Ends every stream with the reason `stopping`. */
  readonly drain: Effect.Effect<void>
}>()("server/Events") {
  static readonly layer = Layer.effect(Events, Effect.flatMap(RaftNode, ({ events }) => makeEvents(events)))
}

/** Flattens batches into events. Each batch stays one array, which all watchers share. */
export const eventsIn = (batches: Stream.Stream<Batch>): Stream.Stream<WatchEvent> =>
  Stream.flatMap(batches, ({ events }) => Stream.fromArray(events as Array.NonEmptyReadonlyArray<WatchEvent>))

export const makeEvents = Effect.fnUntraced(function*(log: Log) {
  const fanOut = yield* makeFanOut(log)
  const limits = new WatcherLimits()
  return Events.of({
    watch: (options, audience = unrestricted(options)) =>
      Effect.suspend(() => {
        if (!limits.hasCapacity(audience.quota)) return Effect.fail(overloaded("watchers", tooManyWatchers))
        const { after } = options
        const watcher = makeWatcher(log, viewOf(audience), after === undefined ? undefined : positionOf(after))
        const slot = Effect.acquireRelease(
          Effect.sync(() => limits.take(audience.quota)),
          (release) => Effect.sync(release)
        )
        const pull = Effect.andThen(slot, pullOf(fanOut, watcher, audience))
        return Effect.succeed(Stream.unwrap(Effect.map(pull, (pull) => Stream.fromPull(Effect.succeed(pull)))))
      }),
    isStale: () => log.isSuspended,
    drain: Effect.sync(() => fanOut.end())
  })
})

const unrestricted = ({ prefix }: WatchOptions): WatcherAccess => {
  const scopes = [`${prefix}*`]
  return { scopes: () => scopes, untilDenied: Effect.never, quota: { account: null, mayUseReserve: false } }
}

/** Returns a function that yields the watcher's event filter, rebuilding it only when the watcher's scopes change. */
const viewOf = ({ scopes }: WatcherAccess): () => View => {
  let known = scopes()
  let view = makeView(known)
  return () => {
    const current = scopes()
    if (current !== known) view = makeView(known = current)
    return view
  }
}

/**
 * Creates the effect that pulls a watcher's next batch. A separate fiber per stream detects a loss of permission,
 * because a separate race for every batch would be expensive.
 */
const pullOf = Effect.fnUntraced(function*(fanOut: FanOut, watcher: Watcher, { untilDenied }: WatcherAccess) {
  let denial: Effect.Effect<never> | null = null
  let onDenied = () => {}
  const awaitDenial = Effect.onError(untilDenied, (cause) =>
    Effect.sync(() => {
      denial = Effect.failCause(cause)
      onDenied()
    }))
  yield* Effect.forkScoped(awaitDenial, { startImmediately: true })
  return Effect.callback<readonly [Batch], Cause.Done<void>>((resume) => {
    if (denial !== null) return resume(denial)
    if (watcher.phase === "ended") return resume(Cause.done())
    const cancel = fanOut.request(watcher, (batch) => resume(Effect.succeed([batch])))
    onDenied = () => {
      cancel()
      resume(denial!)
    }
    return Effect.sync(cancel)
  }) satisfies Pull.Pull<readonly [Batch]>
})

const tooManyWatchers = "This node has reached its limit of watchers. Use another node."
