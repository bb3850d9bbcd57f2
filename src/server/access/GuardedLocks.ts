/**
 * `Locks` for callers from outside. Where names of several locks come together, a caller hears of those that it may
 * look at, and takes back those that it may free.
 */
import { Effect } from "effect"
import type { Rights } from "../../access/Rights.ts"
import { Deadlock, isNotAllowed, type NotAllowed } from "../../api/LaterProblems.ts"
import type { Freed } from "../../api/Locks.ts"
import type { LockChange } from "../../lock/LockCommand.ts"
import { asMeant } from "../../lock/Wish.ts"
import type { Settle } from "../cluster/Changing.ts"
import type { MayEnd } from "../cluster/Freeing.ts"
import type { Forget, Perform } from "../cluster/Performing.ts"
import { Locks } from "../Locks.ts"
import { audited } from "./Audit.ts"
import { type Caller, CurrentCaller, nobody } from "./Caller.ts"
import { allowed, Guard } from "./Guard.ts"
import * as LeavingQueue from "./LeavingQueue.ts"
import { circleFor, deadlockFor, listIn, withStepsFor } from "./Sight.ts"

interface Ground {
  readonly guard: Guard["Service"]
  readonly locks: Locks["Service"]
  readonly leaveQueue: LeavingQueue.LeaveQueue
}

/** `Locks` behind the `Guard`, both as they are provided. */
export const make = Effect.gen(function*() {
  return guarded({ guard: yield* Guard, locks: yield* Locks, leaveQueue: yield* LeavingQueue.make })
})

const guarded = (ground: Ground): Locks["Service"] => {
  const { guard, locks } = ground
  const rightsOfCaller = Effect.map(CurrentCaller, guard.rightsOf)
  const perform = guardedPerform(ground)
  return {
    ...locks,
    perform,
    openSession: (request) => locks.openSession(request, perform),
    acquire: (name, request) => locks.acquire(name, request, perform),
    free: (name, request) =>
      Effect.flatMap(CurrentCaller, (caller) => {
        const freed = locks.free(name, { ...request, ...mayEndOf(guard, caller) })
        const about = (answer?: Freed) => ({ lock: name, ...request, alsoEnds: answer?.alsoEnds })
        const all = request.dryRun === true ? freed : audited(guard, "free", freed, about)
        return Effect.map(allowed(guard, "free", name, all), (freed) => freedFor(guard.rightsOf(caller), freed))
      }),
    check: (name, token) => allowed(guard, "check", name, locks.check(name, token)),
    holders: (name, consistency) => allowed(guard, "holders", name, locks.holders(name, consistency)),
    claim: (name, session, owner, consistency) =>
      allowed(guard, "claim", name, locks.claim(name, session, owner, consistency)),
    session: (session) => allowed(guard, "session", undefined, locks.session(session)),
    keys: (names, consistency) =>
      names.reduce((read, name) => allowed(guard, "keys", name, read), locks.keys(names, consistency)),
    readKeys: (txn) => allowed(guard, "readKeys", undefined, locks.readKeys(txn)),
    get: (name, consistency) => allowed(guard, "get", name, locks.get(name, consistency)),
    explain: (name, consistency) =>
      allowed(
        guard,
        "explain",
        name,
        Effect.gen(function*() {
          const explained = yield* locks.explain(name, consistency)
          const rights = yield* rightsOfCaller
          if (rights === null) return explained
          const { circle, ...shown } = withStepsFor(rights, explained)
          return circle === undefined ? shown : { ...shown, circle: circleFor(rights, circle) }
        })
      ),
    history: (name, consistency) => allowed(guard, "history", name, locks.history(name, consistency)),
    list: (options) =>
      Effect.flatMap(rightsOfCaller, (rights) => {
        const scopes = rights?.within("look", options.prefix ?? "") ?? []
        const list = scopes.length === 0 ? locks.list : listIn(locks.list, scopes)
        return allowed(guard, "list", scopes[0] ?? `${options.prefix ?? ""}*`, list(options))
      }),
    search: (options) =>
      Effect.flatMap(rightsOfCaller, (rights) => {
        const within = rights?.within("look", options.prefix ?? "") ?? []
        const found = locks.search(rights === null ? options : { ...options, within })
        const shown = rights === null ? found : Effect.map(found, ({ cursor, locks }) => ({
          cursor,
          locks: locks.map((lock) => withStepsFor(rights, lock))
        }))
        return allowed(guard, "search", within[0] ?? `${options.prefix ?? ""}*`, shown)
      }),
    sessions: (options) => allowed(guard, "sessions", undefined, locks.sessions(options))
  }
}

/** The rights of a caller that may not take back every lock, for the cluster to judge at the moment that counts. */
const mayEndOf = (guard: Guard["Service"], caller: Caller): MayEnd => {
  const rights = guard.rightsOf(caller)
  return rights === null ? {} : { mayEnd: rights.within("free", "") }
}

const freedFor = (rights: Rights | null, freed: Freed): Freed => {
  if (rights === null || freed.alsoEnds.length === 0) return freed
  const alsoEnds = freed.alsoEnds.map((other) => other !== null && rights.allows("look", other) ? other : null)
  return { ...freed, alsoEnds }
}

const takesRefusal = (guard: Guard["Service"], caller: Caller, changes: ReadonlyArray<LockChange>) => {
  for (const { _tag, lock } of changes) {
    const refusal = _tag === "Take" ? guard.refusalOf(caller, "Acquire", lock) ?? guard.tooFast(caller) : null
    if (refusal !== null) return refusal
  }
  return null
}

/** Every client of a node comes by here, over whichever port. */
const guardedPerform = ({ guard, leaveQueue, locks }: Ground): Perform => (sent, inSession, settle) => {
  const { caller = nobody } = inSession
  const operation = sent._tag === "Acquire" ? asMeant(sent) : sent
  if (guard.letsPass(caller)) return locks.perform(operation, inSession, settle)
  const isTakingBack = operation._tag === "Acquire" && operation.takeBackMs !== undefined
  const refusal = guard.refusalOf(caller, operation._tag, "lock" in operation ? operation.lock : undefined) ??
    (isTakingBack ? guard.refusalOf(caller, "free", operation.lock) : null) ??
    (operation._tag === "Acquire" ? guard.tooFast(caller) : null) ??
    (operation._tag === "Transact" ? takesRefusal(guard, caller, operation.changes) : null)
  if (refusal !== null) {
    settle(refusal)
    if (operation._tag === "Acquire" && isNotAllowed(refusal)) leaveQueue(operation, inSession)
    return () => {}
  }
  if (operation._tag !== "Acquire") return locks.perform(operation, inSession, settle)
  const asked = isTakingBack ? { ...operation, ...mayEndOf(guard, caller) } : operation
  // Its holder loses the lock also if the caller does not wait for the answer.
  if (isTakingBack && operation.waitMs > 0) {
    const { lock, takeBackMs } = operation
    guard.tell(caller, { does: "Acquire", to: { lock, takeBackMs }, outcome: "begun" })
  }
  const tell: Settle = (answer) =>
    settle(answer instanceof Deadlock ? deadlockFor(guard.rightsOf(caller), answer) : answer)
  const onRefused = (refuse: (refusal: NotAllowed) => void) => {
    const stop = guard.onRefused(caller, "Acquire", operation.lock, refuse)
    if (!isTakingBack) return stop
    const stopOther = guard.onRefused(caller, "free", operation.lock, refuse)
    return () => {
      stop()
      stopOther()
    }
  }
  return whileItMay(onRefused, (settle) => locks.perform(asked, inSession, settle), tell)
}

/**
 * The same as `allowed` for an acquire without a fiber. Even one that does not wait for the lock may have to wait
 * for a leader. It goes on after its connection has ended, so it is looked after until it is over.
 */
const whileItMay = (
  onRefused: (refuse: (refusal: NotAllowed) => void) => () => void,
  perform: (settle: Settle) => Forget,
  settle: Settle
): Forget => {
  let isOver = false
  let tell: Settle = settle
  let stop = () => {}
  const forget = perform((answer) => {
    isOver = true
    stop()
    tell(answer)
  })
  if (isOver) return forget
  stop = onRefused((refusal) => {
    stop()
    forget("withdraw")
    tell(refusal)
  })
  return (then) => {
    tell = () => {}
    if (then === undefined) return
    stop()
    forget(then)
  }
}
