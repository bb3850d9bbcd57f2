/**
 * Decides whether a caller may do an operation. The node that gets the request decides, before it proposes anything.
 * Applied entries are never judged again, so members of different releases always have the same state.
 *
 * If a node does not know a key, it first catches up with the leader, because the key may be new.
 */
import { Clock, Context, Effect, FiberSet, Layer, Stream } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Rights } from "../../access/Rights.ts"
import { Forbidden, type NotAllowed, Unauthenticated } from "../../api/LaterProblems.ts"
import type { NoLeader, Overloaded } from "../../api/Problems.ts"
import { ClusterKeys } from "../../node/keys/ClusterKeys.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { type AuditEntry, callerFields, logAuditEntry } from "./Audit.ts"
import { type Caller, CurrentCaller } from "./Caller.ts"
import { makeMeeting } from "./CatchingUp.ts"
import { LastUses } from "./LastUses.ts"
import * as Lookout from "./Lookout.ts"
import { makeNote } from "./NotedRefusals.ts"
import { Rates } from "./Rates.ts"
import { isForAdministrators, lackingOf, type Operation, required } from "./Required.ts"
import * as Standing from "./Standing.ts"
import { Strangers } from "./Strangers.ts"
import * as Words from "./Words.ts"

type Standing = Standing.Standing

export class Guard extends Context.Service<Guard, {
  /** Null if the caller may do this. `name` is that of a lock, or a beginning of names that ends in `*`. */
  readonly refusalOf: (caller: Caller, operation: Operation, name?: string) => NotAllowed | null
  /**
   * Whether this caller needs no guard, neither now nor later, except to administer access. So it is for callers
   * without a key, at a node without a cluster key: its cluster can be closed only when the node has one.
   */
  readonly letsPass: (caller: Caller) => boolean
  /** What the caller may do with locks; null if that is everything. */
  readonly rightsOf: (caller: Caller) => Rights | null
  /** Why the caller may acquire nothing more for now; null if it may. Counts the acquire. */
  readonly tooFast: (caller: Caller) => Overloaded | null
  /**
   * Calls `tell` once, as soon as the caller may do this no more: what goes on for long is given up then. The returned
   * function ends that.
   */
  readonly onRefused: (
    caller: Caller,
    operation: Operation,
    name: string | undefined,
    tell: (refusal: NotAllowed) => void
  ) => () => void
  /** When the key of this hash was last used at this node, in milliseconds of Unix time. */
  readonly lastUseOf: (key: string) => number | null
  /** Writes into the log what the caller has done: see `Audit.ts`. */
  readonly tell: (caller: Caller, act: AuditEntry) => void
  /** Who has come without a key. Null where a node has no cluster key, so that there can be no other callers. */
  readonly strangers: () => Strangers | null
  /** If this node does not know the key, waits until it knows all keys that were made before. */
  readonly meet: (caller: Caller) => Effect.Effect<void, NoLeader | Overloaded>
}>()("server/access/Guard") {
  static readonly layer = Layer.effect(Guard, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const { access, needsKey } = yield* RaftNode
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const hasKey = (yield* ClusterKeys) !== null
  const strangers = hasKey ? new Strangers(now) : null
  const rates = new Rates(now)
  const uses = new LastUses()
  const note = yield* makeNote(access)
  const { isCurrent, meet } = yield* makeMeeting(hasKey)
  const run = yield* FiberSet.makeRuntime()
  const standingOf = (caller: Caller): Standing => {
    const table = access()
    const isOpen = !table.isClosed && (hasKey ? isCurrent() : !needsKey())
    return Standing.standingOf(caller, { table, isOpen, now })
  }
  const letsPass = (caller: Caller) => !hasKey && standingOf(caller)._tag === "Guest"
  const judge: Guard["Service"]["refusalOf"] = (caller, operation, name) => {
    const standing = standingOf(caller)
    if (standing._tag === "Guest" || standing._tag === "Stranger") strangers?.note(caller.from, operation, name)
    else if (standing._tag === "Account") uses.note(caller.key!, now())
    return refusalFor(standing, access(), operation, name, caller)
  }
  return Guard.of({
    refusalOf: (caller, operation, name) => {
      const refusal = judge(caller, operation, name)
      if (refusal !== null) note(caller, operation, name, refusal)
      return refusal
    },
    letsPass,
    rightsOf: (caller) => Standing.rightsIn(standingOf(caller), access()),
    tooFast: (caller) => {
      const standing = standingOf(caller)
      return "account" in standing && standing.account !== undefined ? rates.refusalOf(standing.account) : null
    },
    onRefused: yield* Lookout.make(access, judge),
    tell: (caller, act) => void run(logAuditEntry(callerFields(access(), caller), act)),
    lastUseOf: (key) => uses.of(key),
    strangers: () => strangers,
    meet: (caller) => letsPass(caller) ? Effect.void : meet(caller)
  })
})

const refusalFor = (
  standing: Standing,
  table: AccessTable,
  operation: Operation,
  name: string | undefined,
  { needsAdminKey, needsKey }: Caller
): NotAllowed | null => {
  const right = required[operation]
  switch (standing._tag) {
    case "Operator":
      return null
    case "BadKey":
      return new Unauthenticated({ detail: standing.detail })
    case "Account": {
      const { account } = standing
      const lacking = lackingOf(table.rightsOf(account), right, name)
      return lacking && new Forbidden({ detail: Words.forbidden(account.name, account.may, lacking) })
    }
    default: {
      // Otherwise clients of an open cluster could make keys that stay valid when it is closed.
      if (isForAdministrators(operation)) {
        return new Unauthenticated({ detail: needsAdminKey ?? needsKey ?? Words.noAdminKey })
      }
      if (standing._tag === "Guest") return null
      const { account } = standing
      const isAllowed = account !== undefined &&
        lackingOf(table.rightsOf(account), right === "own" ? "some acquire" : right, name) === null
      return isAllowed ? null : new Unauthenticated({ detail: needsKey ?? Words.noKey })
    }
  }
}

/**
 * Runs the effect if the caller of this fiber may do the operation, and only for as long as it may: what still waits
 * for a leader or for a lock is then given up. Fails with the reason. Every endpoint has these errors besides its own.
 */
export const allowed = <A, E, R>(
  guard: Guard["Service"],
  operation: Operation,
  name: string | undefined,
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.flatMap(CurrentCaller, (caller) => {
    if (guard.letsPass(caller) && !isForAdministrators(operation)) return effect
    const refusal = guard.refusalOf(caller, operation, name)
    if (refusal !== null) return Effect.fail(refusal) as Effect.Effect<never>
    return Effect.raceFirst(effect, untilRefused(guard, caller, operation, name) as Effect.Effect<never>)
  })

/** The same for a stream: it ends when its caller may do this no more. */
export const allowedStream = <A, E, R, Failure>(
  guard: Guard["Service"],
  operation: Operation,
  name: string | undefined,
  opened: Effect.Effect<Stream.Stream<A, E>, Failure, R>
): Effect.Effect<Stream.Stream<A, E>, Failure, R> =>
  Effect.flatMap(CurrentCaller, (caller) => {
    const refused = untilRefused(guard, caller, operation, name) as Effect.Effect<never>
    return allowed(guard, operation, name, Effect.map(opened, Stream.interruptWhen(refused)))
  })

/**
 * Fails as soon as the caller may do this no more. A caller that has ended its own right still hears that this is done.
 */
export const untilRefused = (
  guard: Guard["Service"],
  caller: Caller,
  operation: Operation,
  name?: string
): Effect.Effect<never, NotAllowed> =>
  Effect.tapError(
    Effect.callback<never, NotAllowed>((resume) =>
      Effect.sync(guard.onRefused(caller, operation, name, (refusal) => resume(Effect.fail(refusal))))
    ),
    () => Effect.sleep(answerMillis)
  )

/** How long an answer takes at most when this node has applied the change. */
const answerMillis = 100
