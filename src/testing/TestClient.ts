/**
 * A client of an in-memory cluster, with fault injection. At a moment of its choice, a test can make the client lose a
 * lock, a connection or a response, or pause its whole process.
 */
import { Context, type Duration, Effect, type Exit, Fiber } from "effect"
import type { LockClient } from "../client/LockClient.ts"
import type { HeldLocks } from "./HeldLocks.ts"
import type { ProcessPause } from "./ProcessPause.ts"
import type { TestConnection } from "./TestConnection.ts"
import type { TestKey } from "./TestKey.ts"

/** The exit of an effect that was run with `loseAtAwait`, and whether the lock was lost during the run. */
export interface LossRun<A, E> {
  readonly exit: Exit.Exit<A, E>
  /** False if the effect awaited fewer than `nth` times while it held the lock, so that the lock was never lost. */
  readonly isLost: boolean
}

/**
 * A client of an in-memory cluster, with methods that inject the faults that a real client can encounter.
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
   * Makes this client lose a lock: the cluster ends its session, and the client is notified immediately. Dies if the
   * client does not hold the lock.
   */
  readonly lose: (name: string) => Effect.Effect<void>
  /**
   * Runs an effect and loses the lock at the effect's `nth` await while the lock is held, counting from 1. An await is
   * each time that one of the effect's fibers starts or resumes. See `loseAtEveryAwait`.
   */
  readonly loseAtAwait: (
    name: string,
    nth: number
  ) => <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<LossRun<A, E>, never, R>
  /**
   * Pauses this client's whole process, like a long garbage collection or a system suspend. The client sends no
   * renewals, receives no responses and fires no timers. The test must advance the clock during the pause. Afterward
   * the caller resumes before the client's background work does.
   */
  readonly pause: (duration: Duration.Input) => Effect.Effect<void>
  /**
   * Gives this client an access key with exactly these permissions, such as `acquire:jobs/*`. With no permissions, the
   * key behaves as if it had been revoked. Until the first call, the client has all permissions.
   */
  readonly allow: (...rights: ReadonlyArray<string>) => Effect.Effect<void>
  /** Disconnects the client from all nodes until `reconnect`. */
  readonly disconnect: Effect.Effect<void>
  /** Restores the client's connection. */
  readonly reconnect: Effect.Effect<void>
  /** Drops the next `count` responses, each with its connection. The cluster still applies the requests. */
  readonly loseAnswers: (count: number) => Effect.Effect<void>
  /**
   * Runs an acquire and interrupts it in the same event-loop turn in which the grant arrives. `first` selects whether
   * the grant or the interruption comes first. Returns after the client has cleaned up. Dies if the lock is not free.
   */
  readonly raceGrantWithCancel: <A, E, R>(
    acquire: Effect.Effect<A, E, R>,
    first: "grant" | "cancel"
  ) => Effect.Effect<Exit.Exit<A, E>, never, R>
}>()("holdfast/testing/TestClient") {}

interface Parts {
  readonly locks: LockClient["Service"]
  readonly connection: TestConnection
  readonly processPause: ProcessPause
  readonly held: HeldLocks
  readonly key: TestKey
}

export const make = ({ held, key, locks, processPause, connection }: Parts): TestClient["Service"] => ({
  locks,
  lose: (name) =>
    Effect.suspend(() =>
      held.lose(name) ? Effect.void : Effect.die(new Error(`this client holds no lock ${JSON.stringify(name)}`))
    ),
  loseAtAwait: (name, nth) => (effect) => held.losingAtAwait(name, nth, effect),
  pause: (duration) => processPause.during(Effect.sleep(duration)),
  allow: (...rights) => key.allow(rights),
  disconnect: Effect.sync(() => connection.cut()),
  reconnect: Effect.sync(() => {
    connection.isCut = false
  }),
  loseAnswers: (count) =>
    Effect.sync(() => {
      connection.responsesToDrop = count
    }),
  raceGrantWithCancel: (acquire, first) => raceGrantWithCancel(connection, acquire, first)
})

const turnsMax = 1_000

const raceGrantWithCancel = Effect.fnUntraced(function*<A, E, R>(
  connection: TestConnection,
  acquire: Effect.Effect<A, E, R>,
  first: "grant" | "cancel"
) {
  connection.holdGrants()
  const fiber = yield* Effect.forkChild(acquire, { startImmediately: true })
  for (let turn = 0; !connection.hasGrant && fiber.pollUnsafe() === undefined; turn++) {
    if (turn === turnsMax) return yield* Effect.die(new Error("the lock was not granted: is it free?"))
    yield* Effect.yieldNow
  }
  if (first === "grant") connection.deliverResponses()
  fiber.interruptUnsafe()
  connection.deliverResponses()
  return yield* Effect.tap(Fiber.await(fiber), () => untilQuiet(connection))
}, (effect, connection) => Effect.ensuring(effect, Effect.sync(() => connection.deliverResponses())))

/** A client that is cleaning up sends its next request within a few turns of the last one. */
const quietTurns = 10

/** Yields until the client has stopped sending requests. The clock need not advance. */
const untilQuiet = Effect.fnUntraced(function*(connection: TestConnection) {
  for (let turn = 0, sent = -1; turn < turnsMax && sent !== connection.batchesSent; turn += quietTurns) {
    sent = connection.batchesSent
    yield* Effect.replicateEffect(Effect.yieldNow, quietTurns, { discard: true })
  }
})
