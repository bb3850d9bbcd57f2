/**
 * Two detailed views of a lock: its queue with wait estimates, and its current and past holders.
 *
 * Durations are in milliseconds, relative to the reader's `now`. Wall times are Unix times on the leader's clock, or 0
 * if unknown. Like all reads, these views are copies and do not identify sessions.
 */
import { Schema } from "effect"
import { withWireName } from "../data/WireName.ts"
import { findDeadlock } from "./Deadlock.ts"
import { endReasons } from "./EndReason.ts"
import { noticesForLock } from "./ForceReleaseRules.ts"
import { Count, FencingToken, LockMode, type LockName, Ms, msWithWireName, Owner } from "./Identifiers.ts"
import type { Lock } from "./Lock.ts"
import * as LockReader from "./LockReader.ts"
import { account, CompletedRun, CycleStep, Notice, runKey } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { LockView } from "./LockView.ts"
import { accountField, lockDelayLeft, runKeyField, withRenewals } from "./ReplyBuilders.ts"
import { lengthsOf, maximumHold, medianOf, schedule, typicalHold } from "./WaitEstimate.ts"
import { waitingOn, WaitingStep } from "./WaitForChain.ts"

const Waiter = Schema.Struct({
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  waitedMs: msWithWireName("waitedMillis"),
  /** The time until the wait times out. */
  waitEndsInMs: msWithWireName("waitEndsInMillis"),
  /** The estimated time until the waiter is granted the lock, or null if there is no estimate. */
  estimatedWaitMs: Schema.NullOr(Ms).pipe(withWireName("estimateMillis")),
  account,
  runKey
})

/** The lock's completed run keys, newest first; absent if there are none. */
const completions = Schema.optionalKey(Schema.Array(Schema.Struct({ ...CompletedRun.fields, account })))

export const LockExplanation = Schema.Struct({
  view: LockView,
  /** The first 1,000 waiters, in queue order. */
  queue: Schema.Array(Waiter),
  /** The median duration of the lock's past grants (null if there are none), and the number of those grants. */
  typicalHoldMs: Schema.NullOr(Ms).pipe(withWireName("typicalHoldMillis")),
  holdsSeen: Count,
  /** The estimated wait of a new exclusive acquire, and an upper bound on that wait. */
  waitMs: Schema.NullOr(Ms).pipe(withWireName("estimateMillis")),
  atMostMs: Schema.NullOr(Ms).pipe(withWireName("atMostMillis")),
  /** The grants that are being force-released; absent if there are none. */
  notices: Schema.optionalKey(Schema.Array(Notice)),
  /** The wait-for cycle, if part of the queue is deadlocked and can only time out. */
  circle: Schema.optionalKey(Schema.Array(CycleStep)),
  /** The chain of locks that this lock's holder is waiting for, if any (see `waitingOn`). */
  waitingOn: Schema.optionalKey(Schema.Array(WaitingStep)),
  completions
})
export type LockExplanation = typeof LockExplanation.Type

const PresentHold = Schema.Struct({
  token: FencingToken,
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  grantedWall: Schema.Number,
  heldMs: msWithWireName("heldMillis"),
  account,
  runKey
})

const PastHold = Schema.Struct({
  token: FencingToken,
  label: Schema.String,
  owner: Owner,
  mode: LockMode,
  grantedWall: Schema.Number,
  endedWall: Schema.Number,
  heldMs: msWithWireName("heldMillis"),
  reason: Schema.Literals(endReasons),
  account,
  runKey,
  completed: Schema.optionalKey(Schema.Literal(true))
})

export const LockHolds = Schema.Struct({
  /** The first 100 holders, in grant order. */
  present: Schema.Array(PresentHold),
  /** The lock's past grants, most recently ended first. */
  past: Schema.Array(PastHold),
  completions
})
export type LockHolds = typeof LockHolds.Type

export const explain = (state: LockState, name: LockName, now: number): LockExplanation => {
  const view = LockReader.lock(state, name, now)
  const lock = state.locks.get(name)
  const lengths = lengthsOf(state.recorder.history.of(name))
  const common = { view, typicalHoldMs: medianOf(lengths), holdsSeen: lengths.length, ...completionsOf(state, name) }
  const earliest = lockDelayLeft(state, undefined, now)
  if (lock === undefined) return { ...common, queue: [], waitMs: earliest, atMostMs: earliest }
  const likely = schedule(lock, typicalHold(lengths, now), now, earliest, queueListedMax)
  const longest = schedule(lock, maximumHold(now), now, earliest, queueListedMax)
  return {
    ...common,
    view: { ...view, holders: withRenewals(lock, view.holders, now) },
    queue: queueOf(lock, likely.waiters, now),
    waitMs: known(likely.newcomer),
    atMostMs: known(longest.newcomer),
    ...diagnosticsOf(state, lock, now)
  }
}

const completionsOf = (state: LockState, name: LockName): Pick<LockHolds, "completions"> => {
  const runs = state.completions.of(name).map(({ account, run }) => ({ ...run, ...account && { account } }))
  return runs.length === 0 ? {} : { completions: runs.toReversed() }
}

const diagnosticsOf = (
  state: LockState,
  lock: Lock,
  now: number
): Pick<LockExplanation, "notices" | "circle" | "waitingOn"> => {
  const notices = noticesForLock(lock, now)
  // No claim overtakes the queue. So if any waiter is stuck, the last one is stuck too.
  const circle = lock.firstWaiting && findDeadlock(lock.last!, (holder) => state.waitFor.of(holder))
  const steps = waitingOn(state, lock)
  return {
    ...(notices.length === 0 ? undefined : { notices }),
    ...(circle === undefined ? undefined : { circle }),
    ...(steps.length === 0 ? undefined : { waitingOn: steps })
  }
}

const queueOf = (lock: Lock, estimates: ReadonlyArray<number>, now: number) => {
  const queue: Array<typeof Waiter.Type> = []
  let claim = lock.firstWaiting
  for (; claim !== undefined && queue.length < queueListedMax; claim = claim.next) {
    queue.push({
      label: claim.session.label,
      owner: claim.owner,
      mode: claim.mode,
      waitedMs: Math.max(0, now - claim.since),
      waitEndsInMs: Math.max(0, claim.deadline - now),
      estimatedWaitMs: known(estimates[queue.length]),
      ...accountField(claim.session),
      ...runKeyField(claim)
    })
  }
  return queue
}

const known = (millis: number | undefined): number | null => millis === undefined || millis === Infinity ? null : millis

export const history = (state: LockState, name: LockName, now: number): LockHolds => {
  const present: Array<typeof PresentHold.Type> = []
  const lock = state.locks.get(name)
  let claim = lock?.first
  for (; claim !== lock?.firstWaiting && present.length < presentListedMax; claim = claim?.next) {
    if (claim?.phase !== "held") continue
    const { grantedWall, mode, owner, session, since, token } = claim
    const identity = { label: session.label, owner, ...accountField(session), ...runKeyField(claim) }
    present.push({ token: token!, ...identity, mode, grantedWall, heldMs: Math.max(0, now - since) })
  }
  return { present, past: state.recorder.history.of(name).toReversed(), ...completionsOf(state, name) }
}

export const queueListedMax = 1_000
const presentListedMax = 100
