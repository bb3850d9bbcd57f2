/**
 * The lock service that every port uses: `Locks` behind the guard. Each operation requires its permission. In results
 * that name several locks, the caller sees only the names that it may read.
 */
import { Effect, FiberSet } from "effect"
import type { Rights } from "../../access/Rights.ts"
import { Deadlock, isNotAllowed, type NotAllowed } from "../../api/LaterProblems.ts"
import type { Freed, LockView } from "../../api/Locks.ts"
import type { LockChange } from "../../lock/LockCommand.ts"
import { compareUtf8 } from "../../lock/Utf8Order.ts"
import { asMeant } from "../../lock/Wish.ts"
import type { Settle } from "../cluster/Changing.ts"
import type { AcquireOperation, Forget, InSession, MayEnd, Perform } from "../cluster/Performing.ts"
import { type LockPrimitives, Locks, makeLocks } from "../Locks.ts"
import { audited } from "./Audit.ts"
import { type Caller, CurrentCaller, nobody } from "./Caller.ts"
import { allowed, Guard } from "./Guard.ts"

/** Wraps the provided `Locks` with the provided `Guard`. */
export const make = Effect.gen(function*() {
  const guard = yield* Guard
  const locks: LockPrimitives = yield* Locks
  const run = yield* FiberSet.makeRuntime()
  return makeLocks({
    ...locks,
    ...guardReads(guard, locks),
    free: guardFree(guard, locks),
    perform: guardPerform(guard, locks, (operation, inSession) => void run(leaveQueue(locks, operation, inSession)))
  })
})

const guardPerform = (
  guard: Guard["Service"],
  locks: LockPrimitives,
  onAcquireDenied: (operation: AcquireOperation, inSession: InSession) => void
): Perform =>
(sent, inSession, settle) => {
  const { caller = nobody } = inSession
  const operation = sent._tag === "Acquire" ? asMeant(sent) : sent
  if (guard.letsPass(caller)) return locks.perform(operation, inSession, settle)
  const isForced = operation._tag === "Acquire" && operation.takeBackMs !== undefined
  const error = guard.refusalOf(caller, operation._tag, "lock" in operation ? operation.lock : undefined) ??
    (isForced ? guard.refusalOf(caller, "free", operation.lock) : null) ??
    (operation._tag === "Acquire" ? guard.tooFast(caller) : null) ??
    (operation._tag === "Transact" ? checkTakes(guard, caller, operation.changes) : null)
  if (error !== null) {
    settle(error)
    if (operation._tag === "Acquire" && isNotAllowed(error)) onAcquireDenied(operation, inSession)
    return () => {}
  }
  if (operation._tag !== "Acquire") return locks.perform(operation, inSession, settle)
  const { lock, takeBackMs, waitMs } = operation
  // The holder loses the lock even if the caller does not wait for the reply, so this is audited immediately.
  if (isForced && waitMs > 0) guard.tell(caller, { does: "Acquire", to: { lock, takeBackMs }, outcome: "begun" })
  const acquire = isForced ? { ...operation, ...mayEndOf(guard, caller) } : operation
  const watchPermissions = (onDenied: (denial: NotAllowed) => void) => {
    const stopAcquire = guard.onRefused(caller, "Acquire", lock, onDenied)
    if (!isForced) return stopAcquire
    const stopFree = guard.onRefused(caller, "free", lock, onDenied)
    return () => {
      stopAcquire()
      stopFree()
    }
  }
  return whilePermitted(
    watchPermissions,
    (settle) => locks.perform(acquire, inSession, settle),
    (result) => settle(result instanceof Deadlock ? redactDeadlock(guard.rightsOf(caller), result) : result)
  )
}

/** Each `Take` in a transaction counts as an acquire. */
const checkTakes = (guard: Guard["Service"], caller: Caller, changes: ReadonlyArray<LockChange>) => {
  for (const { _tag, lock } of changes) {
    const error = _tag === "Take" ? guard.refusalOf(caller, "Acquire", lock) ?? guard.tooFast(caller) : null
    if (error !== null) return error
  }
  return null
}

/**
 * The callback form of `allowed`, for an acquire. Even a non-blocking acquire may wait for a leader. An acquire
 * outlives its connection, so its permissions are watched until it completes.
 */
const whilePermitted = (
  watchPermissions: (onDenied: (denial: NotAllowed) => void) => () => void,
  start: (settle: Settle) => Forget,
  settle: Settle
): Forget => {
  let isSettled = false
  let onResult: Settle = settle
  let stopWatching = () => {}
  const forget = start((result) => {
    isSettled = true
    stopWatching()
    onResult(result)
  })
  if (isSettled) return forget
  stopWatching = watchPermissions((denial) => {
    stopWatching()
    forget("withdraw")
    onResult(denial)
  })
  return (then) => {
    onResult = () => {}
    if (then === undefined) return
    stopWatching()
    forget(then)
  }
}

/**
 * Removes a denied caller from the queue. The node that queued it has normally done so already. If that node crashed,
 * however, the caller would be granted the lock without ever learning of it.
 */
const leaveQueue = Effect.fnUntraced(function*(locks: LockPrimitives, denied: AcquireOperation, inSession: InSession) {
  const { mint: _, takeBackMs: __, ...acquire } = denied
  if ((yield* locks.queuePosition(acquire.lock, inSession.session, acquire.owner)) === null) return
  // A non-blocking retry leaves the queue. If the lock was granted in the meantime, the withdrawal releases it.
  yield* Effect.callback<void>((resume) => {
    const forget = locks.perform(
      { ...acquire, waitMs: 0 },
      inSession,
      ({ _tag }) => resume(_tag === "Granted" ? Effect.sync(() => forget("withdraw")) : Effect.void)
    )
  })
})

const guardFree = (guard: Guard["Service"], locks: LockPrimitives): LockPrimitives["free"] => (name, request) =>
  Effect.flatMap(CurrentCaller, (caller) => {
    const free = locks.free(name, { ...request, ...mayEndOf(guard, caller) })
    const targetOf = (freed?: Freed) => ({ lock: name, ...request, alsoEnds: freed?.alsoEnds })
    const logged = request.dryRun === true ? free : audited(guard, "free", free, targetOf)
    return Effect.map(allowed(guard, "free", name, logged), (freed) => redactFreed(guard.rightsOf(caller), freed))
  })

/** Only the state machine knows which other locks a force-release ends, so the command carries the permissions. */
const mayEndOf = (guard: Guard["Service"], caller: Caller): MayEnd => {
  const rights = guard.rightsOf(caller)
  return rights === null ? {} : { mayEnd: rights.within("free", "") }
}

const guardReads = (guard: Guard["Service"], locks: LockPrimitives) => {
  const callerRights = Effect.map(CurrentCaller, guard.rightsOf)
  return {
    check: (name, token) => allowed(guard, "check", name, locks.check(name, token)),
    holders: (name, consistency) => allowed(guard, "holders", name, locks.holders(name, consistency)),
    claim: (name, session, owner, consistency) =>
      allowed(guard, "claim", name, locks.claim(name, session, owner, consistency)),
    session: (session) => allowed(guard, "session", undefined, locks.session(session)),
    keys: (names, consistency) =>
      names.reduce((read, name) => allowed(guard, "keys", name, read), locks.keys(names, consistency)),
    readKeys: (txn) => allowed(guard, "readKeys", undefined, locks.readKeys(txn)),
    get: (name, consistency) => allowed(guard, "get", name, locks.get(name, consistency)),
    explain: (name, consistency) => {
      const redacted = Effect.zipWith(locks.explain(name, consistency), callerRights, (explanation, rights) => {
        if (rights === null) return explanation
        const { circle, ...visible } = redactWaitingOn(rights, explanation)
        return circle === undefined ? visible : { ...visible, circle: redactCycle(rights, circle) }
      })
      return allowed(guard, "explain", name, redacted)
    },
    history: (name, consistency) => allowed(guard, "history", name, locks.history(name, consistency)),
    list: (options) =>
      Effect.flatMap(callerRights, (rights) => {
        const scopes = rights?.within("look", options.prefix ?? "") ?? []
        const list = scopes.length === 0 ? locks.list : listWithin(locks.list, scopes)
        return allowed(guard, "list", scopes[0] ?? `${options.prefix ?? ""}*`, list(options))
      }),
    search: (options) =>
      Effect.flatMap(callerRights, (rights) => {
        const within = rights?.within("look", options.prefix ?? "") ?? []
        const found = locks.search(rights === null ? options : { ...options, within })
        const visible = rights === null ? found : Effect.map(found, ({ cursor, locks }) => ({
          cursor,
          locks: locks.map((lock) => redactWaitingOn(rights, lock))
        }))
        return allowed(guard, "search", within[0] ?? `${options.prefix ?? ""}*`, visible)
      }),
    sessions: (options) => allowed(guard, "sessions", undefined, locks.sessions(options))
  } satisfies Partial<LockPrimitives>
}

/**
 * Lists the locks in the given scopes, with one query for each name or prefix (which ends in `*`). The scopes are
 * queried in name order, so that each page continues where the previous one ended.
 */
const listWithin = (list: LockPrimitives["list"], scopes: ReadonlyArray<string>): LockPrimitives["list"] =>
  Effect.fnUntraced(function*({ cursor, limit, ...options }) {
    const locks: Array<LockView> = []
    for (const scope of scopes.toSorted(compareUtf8)) {
      const isExact = !scope.endsWith("*")
      const prefix = isExact ? scope : scope.slice(0, -1)
      if (cursor !== undefined && compareUtf8(prefix, cursor) <= 0 && (isExact || !cursor.startsWith(prefix))) continue
      if (locks.length === limit) return { locks, cursor: locks.at(-1)!.name }
      const after = isExact || cursor === undefined ? undefined : { cursor }
      const page = yield* list({ ...options, prefix, ...after, limit: isExact ? 1 : limit - locks.length })
      locks.push(...isExact ? page.locks.filter(({ name }) => name === scope) : page.locks)
      if (!isExact && page.cursor !== null) return { locks, cursor: page.cursor }
    }
    return { locks, cursor: null }
  })

const isVisible = (rights: Rights, name: string | null): boolean => name !== null && rights.allows("look", name)

/** Steps at locks that the caller may not read stay in the wait-for cycle, without their name and label. */
const redactCycle = (rights: Rights, cycle: Deadlock["circle"]): Deadlock["circle"] =>
  cycle.map((step) => isVisible(rights, step.name) ? step : { ...step, name: null, label: null })

const redactDeadlock = (rights: Rights | null, deadlock: Deadlock): Deadlock =>
  rights === null ? deadlock : new Deadlock({ circle: redactCycle(rights, deadlock.circle) })

const redactWaitingOn = <Lock extends Pick<LockView, "waitingOn">>(rights: Rights, lock: Lock): Lock =>
  lock.waitingOn === undefined
    ? lock
    : { ...lock, waitingOn: lock.waitingOn.map((step) => isVisible(rights, step.name) ? step : { name: null }) }

const redactFreed = (rights: Rights | null, freed: Freed): Freed =>
  rights === null
    ? freed
    : { ...freed, alsoEnds: freed.alsoEnds.map((other) => isVisible(rights, other) ? other : null) }
