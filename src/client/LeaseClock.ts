/**
 * The clock for leases. It combines the monotonic clock with the system uptime, because the monotonic clock stops while
 * the system is suspended. The lease clock never goes backward and does not depend on the wall clock.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { platform, uptime } from "node:os"

/**
 * The clock with which a client measures its leases. `layer` provides this machine's clock.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { LeaseClock } from "holdfast"
 *
 * const program = Effect.gen(function*() {
 *   const { now } = yield* LeaseClock
 *   console.log(now() >= 0)
 * })
 * await Effect.runPromise(program.pipe(Effect.provide(LeaseClock.layer)))
 * ```
 */
export class LeaseClock extends Context.Service<LeaseClock, {
  /** Milliseconds since an arbitrary point in this process. A call takes a few microseconds. */
  readonly now: () => number
  /** A cheaper lower bound on `now`. The value can lag after a system suspend, until `now` is called again. */
  readonly atLeast: () => number
}>()("client/LeaseClock") {
  /** A clock that keeps advancing while the system is suspended. */
  static readonly layer = Layer.effect(
    LeaseClock,
    Effect.gen(function*() {
      const clock = yield* Clock.Clock
      const machineMillis = yield* MachineUptime
      const monotonicMillis = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
      // The offset of the uptime from the monotonic clock, which grows with every suspend.
      let suspendedMillis = machineMillis(clock) - monotonicMillis()
      const from = suspendedMillis
      return LeaseClock.of({
        atLeast: () => monotonicMillis() + suspendedMillis - from,
        now: () => {
          const machine = machineMillis(clock)
          const monotonic = monotonicMillis()
          suspendedMillis = Math.max(suspendedMillis, machine - monotonic)
          return monotonic + suspendedMillis - from
        }
      })
    })
  )
}

/** Milliseconds since boot, including time spent suspended. */
export const MachineUptime = Context.Reference<(clock: Clock.Clock) => number>("client/MachineUptime", {
  defaultValue: () => uptimeOn(platform(), () => uptime() * 1000)
})

/**
 * Selects the uptime source for a platform. Linux and Windows report uptime to within a few milliseconds. Other systems
 * report whole seconds, which would end leases early, so their uptime is ignored: on those systems, Node's monotonic
 * clock keeps advancing during a suspend.
 */
export const uptimeOn = (system: NodeJS.Platform, read: () => number): (clock: Clock.Clock) => number =>
  system === "linux" || system === "win32" ? makeUptime(read) : () => 0

/**
 * Caches the system uptime, because reading it opens a file. The cache is refreshed periodically, and whenever the wall
 * clock and the monotonic clock diverge, as they do during a suspend. The wall clock is not used for anything else.
 */
const makeUptime = (read: () => number): (clock: Clock.Clock) => number => {
  let uptime = 0
  let readAt = -Infinity
  let lastWallOffset = 0
  return (clock) => {
    const monotonic = Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    const wallOffset = clock.currentTimeMillisUnsafe() - monotonic
    if (monotonic - readAt >= cacheMillis || Math.abs(wallOffset - lastWallOffset) >= driftMillis) {
      uptime = read()
      readAt = monotonic
      lastWallOffset = wallOffset
    }
    return uptime + monotonic - readAt
  }
}

/** How long the uptime is cached. This is small compared with the safety margin of the shortest TTL. */
const cacheMillis = 20
/** How far the wall clock may drift from the monotonic clock before the uptime is reread. Allows for rounding. */
const driftMillis = 5
