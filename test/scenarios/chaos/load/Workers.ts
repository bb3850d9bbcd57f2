/**
 * The HTTP clients of a chaos run. Workers contend for a few locks and hold each briefly; some disconnect, and some
 * stall past their lease. Keepers hold and renew one lock across many faults. Readers only read.
 */
import { Effect, Random } from "effect"
import * as Http from "./HttpClient.ts"
import type { Grant } from "./ResponseHistory.ts"

type ChaosContext = Http.ChaosContext

export const contended = ["a", "b", "c", "d/é", "e"]

const waitMillisMax = 1_000
const holdMillisMax = 40
const readMillis = 250
const keptMillisMax = 30_000
const workerTtlMillis = 3_000
const keeperTtlMillis = 8_000

export const within = (share: number) => Effect.map(Random.next, (drawn) => drawn < share)

export const oneOf = <A>(all: ReadonlyArray<A>): Effect.Effect<A> =>
  Effect.map(Random.nextIntBetween(0, all.length - 1), (at) => all[at]!)

/** Runs one client until the run ends, opening a new session whenever one is lost. */
const runClient = (
  context: ChaosContext,
  client: string,
  ttlMillis: number,
  work: (session: Http.Session) => Effect.Effect<void>
) =>
  Effect.gen(function*() {
    while (!context.isOver) {
      const session = yield* Http.open(context, client, ttlMillis)
      while (!context.isOver && !session.isLost) {
        if (isDue(context, session)) yield* Http.renew(context, session)
        if (!session.isLost) yield* work(session)
      }
    }
  })

/** Renews after a quarter of the TTL, so that one renewal sent to a frozen node does not cost the lease. */
const isDue = ({ recorder }: ChaosContext, { livesUntil, ttlMillis }: Http.Session): boolean =>
  livesUntil - recorder.now() < 0.75 * ttlMillis * 1e6

export const worker = (context: ChaosContext, client: string) =>
  runClient(
    context,
    client,
    workerTtlMillis,
    Effect.fnUntraced(function*(session) {
      const lock = yield* oneOf(contended)
      if (yield* within(0.03)) {
        return yield* Http.disconnect(context, session, lock, yield* Random.nextIntBetween(1, 60))
      }
      const waitMs = (yield* Random.nextBoolean) ? 0 : yield* Random.nextIntBetween(1, waitMillisMax)
      const held = yield* Http.acquire(context, session, lock, waitMs)
      if (held === undefined && (yield* within(0.1))) yield* releaseForeignToken(context, session, lock)
      if (held === undefined) return yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
      if (yield* within(0.3)) yield* Http.read(context, session, lock)
      yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
      if (yield* within(0.01)) return yield* stall(context, session, held)
      if (yield* within(0.2)) yield* Http.renew(context, session, held)
      if (session.isLost) return
      yield* Http.release(context, session, held)
      if (yield* within(0.3)) yield* Http.read(context, session, lock)
    })
  )

/** Releases with another client's token, which must be rejected without effect. */
const releaseForeignToken = Effect.fnUntraced(function*(context: ChaosContext, session: Http.Session, lock: string) {
  const shown = yield* Http.read(context, session, lock)
  if (shown !== undefined) yield* Http.release(context, session, { ...shown, owner: `${session.client} by mistake` })
})

/** Stalls for about a TTL, then continues as if the lease were still valid. */
const stall = Effect.fnUntraced(function*(context: ChaosContext, session: Http.Session, held: Grant) {
  yield* Effect.sleep(workerTtlMillis + (yield* Random.nextIntBetween(-500, 1_500)))
  if (yield* Random.nextBoolean) yield* Http.renew(context, session, held)
  yield* Http.release(context, session, held)
})

export const keeper = (context: ChaosContext, client: string) =>
  runClient(
    context,
    client,
    keeperTtlMillis,
    Effect.fnUntraced(function*(session) {
      const held = yield* Http.acquire(context, session, `kept by ${client}`, waitMillisMax)
      if (held === undefined) return
      const reads = yield* Random.nextIntBetween(1, keptMillisMax / readMillis)
      for (let read = 0; read < reads && !context.isOver && !session.isLost; read += 1) {
        yield* Effect.sleep(readMillis)
        yield* Http.read(context, session, held.name)
        if (isDue(context, session)) yield* Http.renew(context, session, held)
      }
      if (!session.isLost) yield* Http.release(context, session, held)
    })
  )

/** Reads all locks, without a session. */
export const reader = Effect.fnUntraced(function*(context: ChaosContext, client: string) {
  const none = { client, id: "", ttlMillis: 0, seq: 0, owners: 0, livesUntil: 0, isLost: false }
  while (!context.isOver) {
    yield* Http.read(context, none, yield* oneOf([...contended, "kept by keeper1"]))
    yield* Effect.sleep(yield* Random.nextIntBetween(5, 50))
  }
})

const roundWaitMillis = 2_500
const roundTriesMax = 10

/** Acquires each lock once more after the faults have ended. Returns the elapsed milliseconds. */
export const lastRound = Effect.fnUntraced(function*(context: ChaosContext) {
  const startedAt = context.recorder.now()
  const session = yield* Http.open(context, "last round", keeperTtlMillis)
  for (const lock of contended) {
    let held: Grant | undefined
    for (let tries = 0; held === undefined && tries < roundTriesMax; tries += 1) {
      yield* Http.renew(context, session)
      held = yield* Http.acquire(context, session, lock, roundWaitMillis)
    }
    if (held === undefined) context.recorder.fault("unanswered request", `could not acquire ${lock} after the faults`)
    else yield* Http.release(context, session, held)
  }
  return (context.recorder.now() - startedAt) / 1e6
})
