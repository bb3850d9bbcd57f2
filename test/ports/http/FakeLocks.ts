/**
 * A fake lock service whose behavior depends on the lock name: `wait-timeout` fails every operation with that problem,
 * `slow` responds late, `defect` and `half` cause defects, and any other lock is free. It records its calls.
 */
import { Effect, Redacted } from "effect"
import * as Problems from "../../../src/api/Problems.ts"
import { Forbidden } from "../../../src/api/Problems.ts"
import type { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import { FencingToken, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { LockReply } from "../../../src/lock/LockReply.ts"
import type { Cancel } from "../../../src/server/locks/Cancellation.ts"
import * as Locks from "../../../src/server/locks/Locks.ts"
import type { Settle } from "../../../src/server/locks/Propose.ts"
import { hashOf } from "../../../src/server/locks/SessionIds.ts"
import type { AcquireOperation, Perform, SessionOperation } from "../../../src/server/locks/SessionOperations.ts"

/** The only session ID that the fake accepts. */
export const knownSession = "c2VjcmV0LXNlc3Npb24taWQ"

export const holder: Problems.Holder = {
  label: "worker 1",
  owner: "",
  mode: "exclusive",
  token: 7,
  heldMs: 20,
  expiresInMs: 4980,
  value: "note"
}

/** Every operation on a lock with one of these names fails with its problem. */
export const outcomes = {
  "lock-held": new Problems.LockHeld({ holders: [holder], queueLength: 2, lockDelayLeftMs: 0 }),
  "wait-timeout": new Problems.WaitTimeout(),
  "mode-conflict": new Problems.ModeConflict({ mode: "shared", permits: 1 }),
  "not-holder": new Problems.NotHolder(),
  "request-stale": new Problems.RequestStale(),
  "session-expired": new Problems.SessionExpired(),
  "overloaded": new Problems.Overloaded({ retryAfterMs: 2500 }),
  "no-leader": new Problems.NoLeader(),
  "outcome-unknown": new Problems.OutcomeUnknown(),
  "forbidden": new Forbidden({ detail: "worker may not" })
}

type Outcome = keyof typeof outcomes

/** The recorded calls, and the numbers of current and withdrawn waiters. */
export interface Recorder {
  readonly calls: Array<readonly [operation: string, ...input: ReadonlyArray<unknown>]>
  waiting: number
  withdrawn: number
}

const outcomeOf = (name: string): Effect.Effect<void, never> => {
  if (name === "defect") return Effect.die(new Error("the fake is broken"))
  return Object.hasOwn(outcomes, name) ? Effect.fail(outcomes[name as Outcome]) as Effect.Effect<never> : Effect.void
}

type Done = Exclude<SessionOperation, { readonly _tag: "Acquire" }>

const replyOf = (operation: Done, session: SessionHash): LockReply | Problem => {
  if ("lock" in operation && operation.lock === "defect") throw new Error("the fake is broken")
  if ("lock" in operation && Object.hasOwn(outcomes, operation.lock)) return outcomes[operation.lock as Outcome]
  switch (operation._tag) {
    case "OpenSession":
      return { _tag: "SessionOpened", ttlMs: operation.ttlMs, expiresInMs: operation.ttlMs }
    case "RenewSession":
      return session === hashOf(Redacted.make(knownSession), null)
        ? { _tag: "SessionRenewed", ttlMs: 10_000, expiresInMs: 10_000 }
        : new Problems.SessionExpired()
    case "EndSession":
      return { _tag: "SessionEnded" }
    case "Release":
      return { _tag: "Released" }
    case "SetValue":
      return { _tag: "ValueSet" }
    case "Transact":
    case "TransactBatch":
    case "KeyTxn":
      return { _tag: "Conflict" }
  }
}

const knownId = Redacted.make(knownSession)

const newSessionHash = SessionHash.make("new session")

const grantOf = ({ lock, maxHoldMs, implicitSession, mode = "exclusive", owner }: AcquireOperation): LockReply => ({
  _tag: "Granted",
  mode,
  owner,
  token: FencingToken.make(8),
  ttlMs: implicitSession?.ttlMs ?? 10_000,
  // The API does not allow the fraction, so `half` causes a defect when the response is encoded.
  expiresInMs: lock === "half" ? 0.5 : 5000,
  ...(maxHoldMs === undefined ? {} : { holdEndsInMs: maxHoldMs })
})

/** A lock whose grant never expires. */
export const endless = "endless"

const view = (name: string) => ({
  name,
  mode: "exclusive" as const,
  permits: 1,
  holders: [name === endless ? { ...holder, expiresInMs: 2 ** 31 - 1, expires: "never" as const } : holder],
  queueLength: 2,
  lockDelayLeftMs: 0,
  lastToken: 7
})

const waiter = {
  position: 1,
  label: "worker 2",
  owner: "",
  mode: "exclusive" as const,
  waitedMs: 30,
  waitEndsInMs: 70,
  estimatedWaitMs: 4
}

const explanation = (name: string) => ({
  ...view(name),
  queue: [waiter],
  estimate: { waitMs: 9, atMostMs: null, typicalHoldMs: 5, holdsSeen: 3 },
  ...withheld[name]
})

const untouched = { mode: null, holders: [], queueLength: 0, queue: [], lockDelayLeftMs: 591_000 }

/** Locks without a holder that cannot be granted: after a restore, and during a lock-delay. */
const withheld: Readonly<Record<string, typeof untouched & { readonly lastToken: number | null }>> = {
  restored: { ...untouched, lastToken: null },
  delayed: { ...untouched, lastToken: 7 }
}

const hold = {
  token: 6,
  label: "worker 2",
  owner: "",
  mode: "exclusive" as const,
  grantedAt: "2026-01-02T14:00:00.000Z",
  endedAt: "2026-01-02T14:03:00.000Z",
  heldMs: 180_000,
  ended: "max-hold" as const
}

/** Waiters stay pending until the fake is drained. */
const makeWaiting = (recorder: Recorder) => {
  const waiters = new Set<Settle>()
  const wait = (settle: Settle): Cancel => {
    recorder.waiting++
    waiters.add(settle)
    return (reason) => {
      if (reason !== "disconnected" || !waiters.delete(settle)) return
      recorder.waiting--
      recorder.withdrawn++
    }
  }
  const end = Effect.sync(() => {
    recorder.waiting -= waiters.size
    for (const settle of waiters) settle(new Problems.OutcomeUnknown())
    waiters.clear()
  })
  return { wait, end }
}

const makePerform = (recorder: Recorder, wait: (settle: Settle) => Cancel): Perform => {
  const acquire = (operation: AcquireOperation, settle: Settle): Cancel => {
    const { _tag, lock, implicitSession, ...request } = operation
    recorder.calls.push(["acquire", lock, implicitSession === undefined ? { ...request, session: knownId } : request])
    if (lock === "defect") throw new Error("the fake is broken")
    if (lock === "slow") setTimeout(settle, 100, grantOf(operation))
    else if (Object.hasOwn(outcomes, lock)) settle(outcomes[lock as Outcome])
    else if (request.waitMs > 0) return wait(settle)
    else settle(grantOf(operation))
    return () => {}
  }
  const callOf = (operation: Done, seqDone?: number): Recorder["calls"][number] =>
    "lock" in operation ? [operation._tag, operation.lock, operation, seqDone] : [operation._tag, operation]
  return (operation, { seqDone, session }, settle) => {
    if (operation._tag === "Acquire") return acquire(operation, settle)
    // The service renews the implicit session of a waiter on its own schedule, which no test should depend on.
    if (operation._tag === "RenewSession" && session === newSessionHash) return () => {}
    recorder.calls.push(callOf(operation, seqDone))
    settle(replyOf(operation, session))
    return () => {}
  }
}

/** With `stubborn`, a drain leaves the waiters pending. */
export const makeLocks = (recorder: Recorder, stubborn: boolean) =>
  Effect.sync(() => {
    const record = (...call: Recorder["calls"][number]) => Effect.sync(() => void recorder.calls.push(call))
    const { end, wait } = makeWaiting(recorder)
    const perform = makePerform(recorder, wait)
    return Locks.makeLocks({
      onSettled: () => () => {},
      onNotice: () => () => {},
      hasClaimHere: () => false,
      hasSession: () => true,
      claim: () => Effect.succeed(null),
      session: () => Effect.succeed(null),
      holders: () => Effect.succeed([]),
      keys: () => Effect.die("not used over HTTP"),
      readKeys: () => Effect.die("not used over HTTP"),
      sessionOf: (id) => ({ session: hashOf(id, null) }),
      free: (name, request) =>
        record("free", name, request).pipe(
          Effect.andThen(outcomeOf(name)),
          Effect.as({ freed: true, endsInMs: request.withinMs, alsoEnds: ["b"] })
        ),
      forget: (name, request) => Effect.as(record("forget", name, request), { forgotten: 1 }),
      newSession: () => ({ id: knownId, hashes: { session: newSessionHash } }),
      isWaiting: () => Effect.succeed(false),
      queuePosition: () =>
        Effect.succeed({ position: 3, waitedMs: 0, ttlMs: 10_000, expiresInMs: 5000, isImplicit: false }),
      checkLimits: () => null,
      perform,
      check: (name, token) =>
        record("check", name, token).pipe(Effect.andThen(outcomeOf(name)), Effect.as(token === 7)),
      get: (name, consistency) =>
        record("get", name, consistency).pipe(Effect.andThen(outcomeOf(name)), Effect.as(view(name))),
      explain: (name, consistency) =>
        record("explain", name, consistency).pipe(Effect.andThen(outcomeOf(name)), Effect.as(explanation(name))),
      history: (name, consistency) =>
        record("history", name, consistency).pipe(
          Effect.andThen(outcomeOf(name)),
          Effect.as({ name, history: [hold] })
        ),
      list: (options) =>
        record("list", options).pipe(
          Effect.as({ locks: [view(options.prefix === endless ? endless : "a"), view("é/b")], cursor: "é/b" })
        ),
      search: (options) => record("search", options).pipe(Effect.as({ locks: [view("a")], cursor: null })),
      sessions: (options) =>
        record("sessions", options).pipe(
          Effect.as({ sessions: [{ label: "w", ttlMs: 9, expiresInMs: 8, holds: 1, waits: 0 }], cursor: 41 })
        ),
      drain: stubborn ? Effect.void : end
    })
  })

export const makeRecorder = (): Recorder => ({ calls: [], waiting: 0, withdrawn: 0 })
