/**
 * A single-node cluster for tests. It uses the real lock table and applies each request immediately, using the clock in
 * the context. It has no elections and no administration, and discards its state when its scope closes.
 */
import { Clock, Effect, Latch, Layer, Stream } from "effect"
import { AccessTable } from "../access/AccessTable.ts"
import type { Revoked } from "../lock/AccountRules.ts"
import { RequestId, type SessionHash } from "../lock/Identifiers.ts"
import type { LockCommand } from "../lock/LockCommand.ts"
import * as LockQuery from "../lock/LockQuery.ts"
import type { Settled } from "../lock/LockReply.ts"
import { type LockTable, makeLockTable } from "../lock/LockTable.ts"
import { EventLog } from "../node/EventLog.ts"
import { RaftNode } from "../node/RaftNode.ts"
import type { Outcome } from "../node/requests/PendingRequests.ts"

const eventsKept = 1_000

const make = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const now = () => Math.floor(Number(clock.monotonicTimeNanosUnsafe()) / 1e6)
  const table = makeLockTable()
  const access = new AccessTable()
  const events = new EventLog(eventsKept, 0)
  const waiting = new Map<string, (outcome: Outcome) => void>()
  const listeners = new Set<() => void>()
  const applied = Latch.makeUnsafe(false)
  let index = 0
  const noticeListeners = new Set<(session: SessionHash) => void>()
  let requests = 0

  const apply = (commands: ReadonlyArray<LockCommand>, revoked?: ReadonlyArray<Revoked>): void => {
    const settled = table.apply(now(), commands, undefined, revoked)
    notifyAll(noticeListeners, table.takeSessionsToNotify())
    events.add(++index, table.takeEvents())
    events.wake()
    settleAll(waiting, settled)
    for (const listener of listeners) listener()
    applied.openUnsafe()
  }
  const nextRequest = Effect.sync(() => RequestId.make(`test/${requests += 1}`))
  const propose: RaftNode["Service"]["propose"] = (commandOf, _, settle) => {
    const command = commandOf(RequestId.make(`test/${requests += 1}`))
    waiting.set(command.request, settle)
    apply([table.prepareForLog(command, access.requiresAuthentication)])
    return () => {
      waiting.delete(command.request)
      return false
    }
  }
  const query: RaftNode["Service"]["queryStale"] = (query) =>
    Effect.sync(() => {
      apply([])
      return LockQuery.answer(table, query, table.time)
    })
  yield* Effect.forkScoped(tick(applied, () => ({ left: (table.nextDeadline() ?? Infinity) - now(), apply })))
  return RaftNode.of({
    nextRequest,
    propose,
    submit: (command) =>
      Effect.callback((resume) => {
        const forget = propose(() => command, 0, (outcome) => {
          if ("reply" in outcome) resume(Effect.succeed(outcome.reply as never))
        })
        return Effect.sync(forget)
      }),
    onSettled: (listener) => listenTo(listeners, listener),
    onNotice: (listener) => listenTo(noticeListeners, listener),
    query,
    queryStale: query,
    ...readsOf(table, now),
    compatPorts: () => [],
    ...accessOf(clock, access, table, (revoked) => apply([], revoked)),
    events,
    readSnapshot: () => Stream.unwrap(absent("snapshots")),
    ...unsupported
  })
})

const readsOf = (table: LockTable, now: () => number) =>
  ({
    place: (lock, session, owner) => Effect.sync(() => table.place(lock, session, owner, now())),
    // Large reads may wait for a timer, which would never fire in a test with a frozen clock.
    readSize: () => 0,
    table: () => table,
    admissionWindow: () => Infinity,
    restoreDelayMillis: () => table.restoreDelayMillis,
    lockSummaries: (after) => table.summaries(after, now())
  }) satisfies Partial<RaftNode["Service"]>

const accessOf = (
  clock: Clock.Clock,
  table: AccessTable,
  locks: LockTable,
  apply: (revoked: ReadonlyArray<Revoked>) => void
): Pick<
  RaftNode["Service"],
  "access" | "appliedAccessChanges" | "syncAccess" | "changeAccess" | "keyHolders" | "needsKey"
> => {
  locks.limit((account) => table.account(account)?.limits)
  return {
    needsKey: () => false,
    keyHolders: () => [],
    access: () => table,
    appliedAccessChanges: () => table.changes,
    changeAccess: (commandOf) =>
      Effect.sync(() => {
        const { replies, revoked } = table.applyAll([commandOf("test/access")], clock.currentTimeMillisUnsafe())
        apply(revoked)
        return replies[0]!.reply
      }),
    syncAccess: Effect.sync(() => table.changes)
  }
}

const settleAll = (waiting: Map<string, (outcome: Outcome) => void>, settled: ReadonlyArray<Settled>): void => {
  for (const { reply, request } of settled) {
    const settle = waiting.get(request)
    waiting.delete(request)
    settle?.({ reply })
  }
}

const notifyAll = <A>(listeners: Iterable<(value: A) => void>, all: ReadonlyArray<A>): void => {
  for (const one of all) for (const listener of listeners) listener(one)
}

const listenTo = <Listener>(listeners: Set<Listener>, listener: Listener) => {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

interface Due {
  readonly left: number
  readonly apply: (commands: ReadonlyArray<LockCommand>) => void
}

/** Expires sessions, holds and waits at their deadlines. */
const tick = (applied: Latch.Latch, due: () => Due): Effect.Effect<never> =>
  Effect.forever(Effect.suspend(() => {
    applied.closeUnsafe()
    const { apply, left } = due()
    const time = left === Infinity ? Effect.never : Effect.sleep(Math.max(1, left))
    return Effect.raceFirst(Effect.andThen(time, Effect.sync(() => apply([]))), applied.await)
  }))

const absent = (what: string) => Effect.die(new Error(`the in-memory cluster has no ${what}`))

const unsupported = {
  init: () => absent("bootstrap"),
  handOver: Effect.void,
  join: Effect.never,
  isAdmitted: () => true,
  freshness: {
    currentSince: -Infinity,
    followingSince: -Infinity,
    isKnown: true,
    staleness: null,
    untilStale: Effect.never
  },
  isDiverged: () => false,
  untilDiverged: Effect.never,
  status: absent("status"),
  readings: absent("readings"),
  takeSnapshot: absent("snapshots"),
  administer: () => absent("operators")
}

export const layer = Layer.effect(RaftNode, make)
