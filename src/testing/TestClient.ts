/**
 * A client with a cluster in memory. A test can take its locks away, cut it off, lose its answers, and pause its
 * whole process: everything that can happen to a real client, at a moment of the test's choice.
 */
import { Context, type Duration, Effect, type Exit, Fiber } from "effect"
import type { LockClient } from "../client/LockClient.ts"
import type { HeldLocks } from "./HeldLocks.ts"
import type { ProcessPause } from "./ProcessPause.ts"
import type { TestConnection } from "./TestConnection.ts"
import type { TestKey } from "./TestKey.ts"

/** How an effect ended, and whether its lock was lost before. */
export interface Disturbed<A, E> {
  readonly exit: Exit.Exit<A, E>
  /** False if the effect had fewer awaits under the lock. Then it ran undisturbed. */
  readonly isLost: boolean
}

/**
 * A client with a cluster in memory. Its methods cause what can happen to a real client.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { TestClock } from "effect/testing"
 * import { TestClient, TestCluster } from "holdfast/testing"
 *
 * const program = Effect.gen(function*() {
 *   const { disconnect, locks } = yield* TestClient
 *   const lock = yield* locks.acquire("report", { ttl: "10 seconds" })
 *   yield* disconnect
 *   yield* TestClock.adjust("10 seconds")
 *   console.log(yield* lock.state) // "lost"
 * })
 * await Effect.runPromise(
 *   program.pipe(Effect.scoped, Effect.provide(TestCluster.layer()), Effect.provide(TestClock.layer()))
 * )
 * ```
 */
export class TestClient extends Context.Service<TestClient, {
  /** The client for the program under test. */
  readonly locks: LockClient["Service"]
  /**
   * Takes a lock away that this client holds: the cluster ends its session, and the client learns of it at once. Dies
   * if the client does not hold the lock.
   */
  readonly lose: (name: string) => Effect.Effect<void>
  /**
   * Runs an effect, and loses the lock at the `nth` await under it, counted from 1: when one of the effect's fibers
   * begins, or continues after a wait. See `loseAtEveryAwait`.
   */
  readonly loseAtAwait: (
    name: string,
    nth: number
  ) => <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<Disturbed<A, E>, never, R>
  /**
   * Pauses the whole process of this client, as a long garbage collection or a sleeping laptop does. Meanwhile it
   * sends no renewal, gets no answer, and none of its timers fires. The caller continues before the client notices.
   * The test moves the clock meanwhile.
   */
  readonly pause: (duration: Duration.Input) => Effect.Effect<void>
  /**
   * From now on this client has an access key with exactly these rights, such as `acquire:jobs/*`. Without any right
   * the key is not valid, as if it had been revoked. Until the first call the client may do everything.
   */
  readonly allow: (...rights: ReadonlyArray<string>) => Effect.Effect<void>
  /** Cuts the client off from all nodes, until `reconnect`. */
  readonly disconnect: Effect.Effect<void>
  /** Lets the client reach the nodes again. */
  readonly reconnect: Effect.Effect<void>
  /**
   * The cluster does what the client asks for next, but the answer is lost together with the connection; `count`
   * times.
   */
  readonly loseAnswers: (count: number) => Effect.Effect<void>
  /**
   * Runs an acquire and interrupts it in the same turn in which the lock is granted, after the grant has arrived or
   * before. Dies if the lock is not free.
   */
  readonly raceGrantWithCancel: <A, E, R>(
    acquire: Effect.Effect<A, E, R>,
    first: "grant" | "cancel"
  ) => Effect.Effect<Exit.Exit<A, E>, never, R>
}>()("holdfast/testing/TestClient") {}

interface Parts {
  readonly locks: LockClient["Service"]
  readonly wire: TestConnection
  readonly standstill: ProcessPause
  readonly held: HeldLocks
  readonly key: TestKey
}

export const make = ({ held, key, locks, standstill, wire }: Parts): TestClient["Service"] => ({
  locks,
  lose: (name) =>
    Effect.suspend(() =>
      held.lose(name) ? Effect.void : Effect.die(new Error(`this client holds no lock ${JSON.stringify(name)}`))
    ),
  loseAtAwait: (name, nth) => (effect) => held.losingAtAwait(name, nth, effect),
  pause: (duration) => standstill.during(Effect.sleep(duration)),
  allow: (...rights) => key.allow(rights),
  disconnect: Effect.sync(() => wire.cut()),
  reconnect: Effect.sync(() => {
    wire.isCut = false
  }),
  loseAnswers: (count) =>
    Effect.sync(() => {
      wire.answersToLose = count
    }),
  raceGrantWithCancel: (acquire, first) => raceGrantWithCancel(wire, acquire, first)
})

const turnsMax = 1_000

const raceGrantWithCancel = Effect.fnUntraced(function*<A, E, R>(
  wire: TestConnection,
  acquire: Effect.Effect<A, E, R>,
  first: "grant" | "cancel"
) {
  wire.holdGrants()
  const fiber = yield* Effect.forkChild(acquire, { startImmediately: true })
  for (let turn = 0; !wire.hasGrant && fiber.pollUnsafe() === undefined; turn++) {
    if (turn === turnsMax) return yield* Effect.die(new Error("the lock was not granted: is it free?"))
    yield* Effect.yieldNow
  }
  if (first === "grant") wire.tellAnswers()
  fiber.interruptUnsafe()
  wire.tellAnswers()
  return yield* Fiber.await(fiber)
}, (effect, wire) => Effect.ensuring(effect, Effect.sync(() => wire.tellAnswers())))
