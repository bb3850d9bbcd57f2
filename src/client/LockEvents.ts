/**
 * The lock events that a watch delivers to the application. Connection status events are filtered out.
 */
import { Effect, Stream } from "effect"
import type { WatchEvent } from "../api/Events.ts"

/**
 * A lock event. A `gap` means that earlier events were missed.
 *
 * @example
 * ```ts
 * import { Effect, Fiber, Stream } from "effect"
 * import { LockClient, type LockEvent } from "holdfast"
 *
 * const show = ({ event, id }: LockEvent): string => `${id} ${event}`
 *
 * const program = Effect.gen(function*() {
 *   const locks = yield* LockClient
 *   const watcher = yield* Effect.forkChild(
 *     locks.watch("report").pipe(Stream.take(1), Stream.runForEach((event) => Effect.log(show(event))))
 *   )
 *   yield* locks.withLock("report")(Effect.sleep("100 millis"))
 *   yield* Fiber.interrupt(watcher)
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc({ nodes: ["127.0.0.1:7081"] }))))
 * ```
 */
export type LockEvent = Exclude<WatchEvent, { readonly event: "at" | "cut-off" }>

/** A node starts its stream with an event that gives the position, so the first event marks the start of the watch. */
export const lockEvents = <E>(
  events: Stream.Stream<WatchEvent, E>,
  onStart: Effect.Effect<unknown> | undefined
): Stream.Stream<LockEvent, E> =>
  Stream.filter(
    onStart
      ? Stream.mapEffect(events, (event, index) => Effect.as(index === 0 ? onStart : Effect.void, event))
      : events,
    isLockEvent
  )

const isLockEvent = (event: WatchEvent): event is LockEvent => event.event !== "at" && event.event !== "cut-off"
