/**
 * Authorization: decides whether a caller may perform an operation.
 *
 * The node that receives a request authorizes it before proposing a command. Log entries are not checked again when
 * they are applied, because members that run different releases must reach the same state. If a node does not recognize
 * an access key, the key may be new, so the node first catches up with the leader. A node whose state is not
 * current confirms its access table with the leader (`AccessConfirmation.ts`).
 */
import { Clock, Context, Effect, FiberSet, Layer, Stream } from "effect"
import { accountsMax, keysMax } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Permissions } from "../../access/Permissions.ts"
import type { Consistency } from "../../api/FieldSchemas.ts"
import {
  Forbidden,
  type NoLeader,
  type NotAllowed,
  type Overloaded,
  Unauthenticated,
  type Unreadable
} from "../../api/Problems.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"
import { nodeBehind, withDiagnosis } from "../locks/ErrorMapping.ts"
import { type Confirmation, makeAccessConfirmation } from "./AccessConfirmation.ts"
import { makeAccessSync } from "./AccessTableCatchUp.ts"
import { type AuditEntry, callerFields, logAuditEntry, makeDenialLog } from "./Audit.ts"
import { type Caller, CurrentCaller, Reauthorize } from "./Caller.ts"
import * as DenialMessages from "./DenialMessages.ts"
import { permissionsOf, type Principal, principalOf } from "./Principal.ts"
import { RateLimiter } from "./RateLimiter.ts"
import { isForAdministrators, isLocalRead, missingPermission, type Operation, required } from "./RequiredPermissions.ts"
import { makeRevocationWatcher } from "./RevocationWatcher.ts"
import { UnauthenticatedCallers } from "./UnauthenticatedCallers.ts"

export class Guard extends Context.Service<Guard, {
  /** Returns the denial, or null if the operation is allowed. `name` is a lock name, or a prefix that ends in `*`. */
  readonly authorize: (caller: Caller, operation: Operation, name?: string) => NotAllowed | null
  /**
   * Whether permission checks can be skipped for this caller, except for access administration. True for an
   * unauthenticated caller on a node that has no cluster key. Such a node would have to restart with a cluster key
   * before authentication could be enabled.
   */
  readonly isExempt: (caller: Caller) => boolean
  /** Whether the access table is recent enough to authorize the caller. If not, `confirm` must precede `authorize`. */
  readonly isConfirmed: (caller: Caller) => boolean
  /**
   * Confirms the access table with the leader, and calls back with null or a retryable error. A request that
   * `keepsLease` also proceeds if only a probe is late, or if the leader's release cannot confirm the table.
   */
  readonly confirm: (caller: Caller, keepsLease: boolean, callback: (error: Unreadable | null) => void) => void
  /** Like `confirm`, for reads and administration. */
  readonly awaitConfirmation: (caller: Caller, operation: Operation) => Effect.Effect<void, Unreadable>
  /** Returns the caller's lock permissions, or null if the caller is unrestricted. */
  readonly permissionsOf: (caller: Caller) => Permissions | null
  /**
   * Counts an acquire against the caller's rate limit. Returns an error if the limit is exceeded, and otherwise null.
   * A resumption does not count. `isResumption` is called only if the caller has a rate limit.
   */
  readonly checkRate: (caller: Caller, isResumption?: () => boolean) => Overloaded | null
  /** Reverses `checkRate` for acquires that were not executed. */
  readonly refundRate: (caller: Caller, count: number) => void
  /** Calls `onDenied` once, when the operation is no longer allowed. Returns a function that stops watching. */
  readonly watchPermission: (
    caller: Caller,
    operation: Operation,
    name: string | undefined,
    onDenied: (denial: NotAllowed) => void
  ) => () => void
  /** When this node last saw the key with this hash, in Unix milliseconds. Not persisted across restarts. */
  readonly lastUseOf: (key: string) => number | null
  /** Writes an entry to the audit log: see `Audit.ts`. */
  readonly audit: (caller: Caller, entry: AuditEntry) => void
  /**
   * Returns the unauthenticated callers that this node has seen. Returns null on a node without a cluster key, where
   * all callers are unauthenticated.
   */
  readonly unauthenticatedCallers: () => UnauthenticatedCallers | null
  /**
   * Prepares for authorizing a caller, and must run before the caller's first operation. Verifies the caller's identity
   * token, if any. If the key or identity is unknown, waits until this node knows all access changes made so far.
   */
  readonly catchUpFor: (caller: Caller) => Effect.Effect<void, NoLeader | Overloaded>
}>()("server/access/Guard") {
  static readonly layer = Layer.effect(Guard, Effect.suspend(() => make))
}

/** Whether callers need credentials even while authentication is disabled: see `rejectsGuests` in `NodeConfig.ts`. */
export const RejectsGuests = Context.Reference<boolean>("server/access/RejectsGuests", { defaultValue: () => false })

const make = Effect.gen(function*() {
  const { access, needsKey } = yield* RaftNode
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const [hasKey, rejectsGuests] = [(yield* ClusterKeys) !== null, yield* RejectsGuests]
  const unauthenticated = hasKey ? new UnauthenticatedCallers(now) : null
  const rateLimiter = new RateLimiter(now)
  const lastUses = new Map<string, number>()
  const logDenial = yield* makeDenialLog(access)
  const { isCurrent, syncFor } = yield* makeAccessSync(hasKey)
  const run = yield* FiberSet.makeRuntime()
  const resolve = (caller: Caller): Principal => {
    const table = access()
    const isOpen = !table.requiresAuthentication && !rejectsGuests && (hasKey ? isCurrent() : !needsKey())
    return principalOf(caller, { table, isOpen, now })
  }
  const recordUse = (key: string): void => {
    // Only valid keys are recorded, but revoked ones accumulate.
    if (lastUses.size >= accountsMax * keysMax && !lastUses.has(key)) lastUses.clear()
    lastUses.set(key, now())
  }
  const isExempt = (caller: Caller) => !hasKey && resolve(caller)._tag === "Guest"
  const check: Guard["Service"]["authorize"] = (caller, operation, name) => {
    const principal = resolve(caller)
    const { _tag } = principal
    if (_tag === "Guest" || _tag === "Anonymous") unauthenticated?.record(caller.from, operation, name)
    else if (_tag === "Account" && caller.key !== null) recordUse(caller.key)
    return denialFor(principal, access(), operation, name, caller)
  }
  const { refresh, refreshUnlessFollowing, ...confirmation } = yield* makeConfirmation(resolve)
  return Guard.of({
    ...confirmation,
    authorize: (caller, operation, name) => {
      const denial = check(caller, operation, name)
      if (denial !== null) logDenial(caller, operation, name, denial)
      return denial
    },
    isExempt,
    permissionsOf: (caller) => permissionsOf(resolve(caller), access()),
    checkRate: (caller, isResumption) => {
      const principal = resolve(caller)
      const account = "account" in principal ? principal.account : undefined
      return account?.limits?.rate === undefined || isResumption?.() === true ? null : rateLimiter.take(account)
    },
    refundRate: (caller, count) => {
      const principal = resolve(caller)
      if ("account" in principal && principal.account !== undefined) rateLimiter.refund(principal.account, count)
    },
    watchPermission: yield* makeRevocationWatcher(access, check, hasKey ? refresh : Effect.void),
    audit: (caller, entry) => void run(logAuditEntry(callerFields(access(), caller), entry)),
    lastUseOf: (key) => lastUses.get(key) ?? null,
    unauthenticatedCallers: () => unauthenticated,
    catchUpFor: (caller) =>
      isExempt(caller) ? Effect.void : Effect.andThen(refreshUnlessFollowing, () => syncFor(caller))
  })
})

const makeConfirmation = Effect.fnUntraced(function*(resolve: (caller: Caller) => Principal) {
  const { status } = yield* RaftNode
  const { confirm, isConfirmed, isFollowing } = yield* makeAccessConfirmation
  const permissionsText = (caller: Caller): string | null => {
    const principal = resolve(caller)
    if (principal._tag === "Guest") return principal._tag
    return "account" in principal ? principal.account?.may.join("\n") ?? null : null
  }
  const confirmFor: Guard["Service"]["confirm"] = (caller, keepsLease, callback) => {
    const before = permissionsText(caller)
    confirm((result) => {
      if (typeof result !== "string") return callback(result)
      // A port may have built the request from the earlier permissions. A caller that has none left is denied anyway.
      const after = permissionsText(caller)
      const isValid = result === "confirmed" && (after === before || after === null)
      return callback(isValid || keepsLease ? null : nodeBehind())
    }, keepsLease)
  }
  const attempt = Effect.callback<Confirmation>((resume) => confirm((result) => resume(Effect.succeed(result)))).pipe(
    Effect.timeoutOption(refreshMillisMax),
    Effect.when(Effect.map(status, ({ leaderId }) => leaderId !== null)),
    Effect.asVoid
  )
  return {
    isConfirmed: (caller: Caller) => caller.isOperator || isConfirmed(),
    confirm: confirmFor,
    awaitConfirmation: (caller: Caller, operation: Operation) => {
      // The Redis port reads a lock in order to extend it.
      const keepsLease = operation === "keys" || operation === "holders"
      const confirmed = Effect.callback<void, Unreadable>((resume) =>
        confirmFor(caller, keepsLease, (error) => resume(error === null ? Effect.void : Effect.fail(error)))
      )
      return operation === "free" ? confirmed : withDiagnosis({ status }, confirmed)
    },
    /** Updates the access table if the leader responds promptly. Local reads need no more than that. */
    refresh: Effect.suspend(() => isConfirmed() ? Effect.void : attempt),
    /** Precedes every HTTP request, including renewals, which must not wait for a slow link twice. */
    refreshUnlessFollowing: Effect.suspend(() => isConfirmed() || isFollowing() ? Effect.void : attempt)
  }
})

const refreshMillisMax = 250

const denialFor = (
  principal: Principal,
  table: AccessTable,
  operation: Operation,
  name: string | undefined,
  { needsAdminKey, needsKey, token }: Caller
): NotAllowed | null => {
  const permission = required[operation]
  switch (principal._tag) {
    case "Operator":
      return null
    case "InvalidKey":
      return new Unauthenticated({ detail: principal.detail, ...principal.isKnown && { keyKnown: true } })
    case "Account": {
      const { account } = principal
      const missing = missingPermission(table.permissionsOf(account), permission, name)
      return missing && new Forbidden({ detail: DenialMessages.forbidden(account.name, account.may, missing) })
    }
    default: {
      // Otherwise any client could issue keys that stay valid once authentication is enabled.
      if (isForAdministrators(operation)) {
        return new Unauthenticated({
          detail: token?.ignoredBecause ?? needsAdminKey ?? needsKey ?? DenialMessages.noAdminKey
        })
      }
      if (principal._tag === "Guest") return null
      const { account } = principal
      const isAllowed = account !== undefined &&
        missingPermission(table.permissionsOf(account), permission === "own" ? "some acquire" : permission, name) ===
          null
      return isAllowed
        ? null
        : new Unauthenticated({ detail: token?.ignoredBecause ?? needsKey ?? DenialMessages.noKey })
    }
  }
}

/**
 * Runs the effect if the current caller may perform the operation. Interrupts the effect if the caller later loses that
 * permission. Authorization errors are omitted from the type because every endpoint already declares them.
 */
export const allowed = <A, E, R>(
  guard: Guard["Service"],
  operation: Operation,
  names: string | ReadonlyArray<string> | undefined,
  effect: Effect.Effect<A, E, R>,
  consistency?: Consistency
): Effect.Effect<A, E, R> =>
  Effect.flatMap(CurrentCaller, (caller) => {
    if (guard.isExempt(caller) && !isForAdministrators(operation)) return effect
    const all = typeof names === "object" ? names : [names]
    const authorize = () =>
      all.reduce<NotAllowed | null>((denial, name) => denial ?? guard.authorize(caller, operation, name), null)
    const authorized = () => {
      const denial = authorize()
      if (denial !== null) return Effect.fail(denial) as Effect.Effect<never>
      const denials = all.map((name) => failWhenDenied(guard, caller, operation, name) as Effect.Effect<never>)
      return Effect.raceAllFirst([Effect.provideService(effect, Reauthorize, authorize), ...denials])
    }
    if (consistency === "stale" || isLocalRead(operation) || guard.isConfirmed(caller)) return authorized()
    return Effect.flatMap(guard.awaitConfirmation(caller, operation) as Effect.Effect<void>, authorized)
  })

/**
 * Opens a stream if the current caller may perform the operation, and fails the stream if the caller loses the
 * permission.
 */
export const allowedStream = <A, E, R, Failure>(
  guard: Guard["Service"],
  operation: Operation,
  name: string | undefined,
  opened: Effect.Effect<Stream.Stream<A, E>, Failure, R>
): Effect.Effect<Stream.Stream<A, E>, Failure, R> =>
  Effect.flatMap(CurrentCaller, (caller) => {
    const denied = failWhenDenied(guard, caller, operation, name) as Effect.Effect<never>
    return allowed(guard, operation, name, Effect.map(opened, Stream.interruptWhen(denied)))
  })

/** Returns an effect that fails shortly after the caller loses permission for the operation. */
export const failWhenDenied = (
  guard: Guard["Service"],
  caller: Caller,
  operation: Operation,
  name?: string
): Effect.Effect<never, NotAllowed> =>
  Effect.tapError(
    Effect.callback<never, NotAllowed>((resume) =>
      Effect.sync(guard.watchPermission(caller, operation, name, (denial) => resume(Effect.fail(denial))))
    ),
    () => Effect.sleep(denialDelayMillis)
  )

/**
 * The delay between losing a permission and the interruption of running operations. The delay lets a caller that
 * revokes its own permission still receive the response.
 */
export const denialDelayMillis = 100
