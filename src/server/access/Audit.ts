/**
 * The audit log: one entry in the node's log for each operation that needs the `free`, `backup`, `operate` or `admin`
 * permission, on any port. An entry records the caller, the operation, its target and its outcome, and is retained with
 * the rest of the log. Denied requests are logged at a limited rate.
 *
 * No entry contains an access key, an identity token or a session ID.
 */
import { Clock, Effect, Exit, FiberSet, References } from "effect"
import { anonymous, idOf } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import { operationNames, permissionNames, problemNames, type ProblemTag } from "../AuditAndMetricLabels.ts"
import { countDenial, type DenialReason, Traffic } from "../metrics/TrafficCounters.ts"
import { type Caller, CurrentCaller, tokenOf } from "./Caller.ts"
import { type Operation, required, type Requirement } from "./RequiredPermissions.ts"

/**
 * The outcome of a successful audited operation. `begun` marks an operation that completes later, such as a download.
 */
type Success = "done" | "begun"

export interface AuditEntry {
  readonly does: Operation
  /** The target and the arguments of the operation. */
  readonly to: Target
  readonly outcome: Success | ProblemTag
  readonly reason?: string
}

type Target = Readonly<Record<string, unknown>>

interface CallerFields {
  readonly account: string
  /** The ID of the caller's access key. */
  readonly key?: string
  /** The issuer and subject of the caller's identity token. Present only if the token has a valid signature. */
  readonly issuer?: string
  readonly subject?: string
  readonly from: string
}

const auditedPermissions: ReadonlySet<Requirement> = new Set<Requirement>([
  "free",
  "backup",
  "operate",
  "admin",
  "cluster key"
])

const readOnlyOperations: ReadonlySet<Operation> = new Set<Operation>(["accounts", "authenticationStatus", "accessLog"])

const isAudited = (operation: Operation): boolean =>
  auditedPermissions.has(required[operation]) && !readOnlyOperations.has(operation)

/** The log fields that identify a caller. A revoked key is still attributed to its account. */
export const callerFields = (access: AccessTable, caller: Caller): CallerFields => {
  const { from, isOperator, key } = caller
  if (isOperator) return { account: "operator", from }
  const token = tokenOf(caller)
  if (token !== undefined) return { account: token.account ?? "unknown", ...token.identity, from }
  if (key === null) return { account: anonymous, from }
  const account = access.holderOf(key)?.account.name ?? access.revocationOf(key)?.account ?? "unknown"
  return { account, key: idOf({ hash: key }), from }
}

/** Emits the log message regardless of the configured log level, unless that level is `none`. */
const logAlways = (log: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.flatMap(
    References.MinimumLogLevel,
    (level) => level === "None" ? Effect.void : Effect.provideService(log, References.MinimumLogLevel, "Info")
  )

export const logAuditEntry = (caller: CallerFields, { does, outcome, reason, to }: AuditEntry): Effect.Effect<void> =>
  logAlways(
    Effect.annotateLogs(Effect.logInfo("Audit"), {
      does: operationNames[does],
      outcome: outcome === "done" || outcome === "begun" ? outcome : problemNames[outcome],
      ...(reason !== undefined && { reason }),
      ...(Object.keys(to).length > 0 && { to }),
      ...caller
    })
  )

/** Runs the effect and, if the operation is audited, logs its outcome. `targetOf` receives the result, if any. */
export const audited = <A, E, R>(
  guard: { readonly audit: (caller: Caller, entry: AuditEntry) => void },
  does: Operation,
  effect: Effect.Effect<A, E, R>,
  targetOf: (result: A | undefined) => Target = () => ({}),
  success: Success = "done"
): Effect.Effect<A, E, R> =>
  !isAudited(does) ?
    effect :
    Effect.flatMap(CurrentCaller, (caller) =>
      Effect.onExit(effect, (exit) =>
        Effect.sync(() => {
          const outcome = Exit.isSuccess(exit) ? { outcome: success } : failureOf(exit)
          guard.audit(caller, { does, to: targetOf(Exit.isSuccess(exit) ? exit.value : undefined), ...outcome })
        })))

/**
 * Returns the audit outcome of a failed operation. An interrupted operation may still take effect, so its outcome is
 * unknown.
 */
const failureOf = (exit: Exit.Failure<unknown, unknown>): Pick<AuditEntry, "outcome" | "reason"> => {
  const failure = exit.cause.reasons.find((reason) => reason._tag === "Fail")
  return failure === undefined ? { outcome: "OutcomeUnknown" } : problemIn(failure.error)
}

const problemIn = (error: unknown): Pick<AuditEntry, "outcome" | "reason"> => {
  const { _tag = "", detail: reason } = error as { readonly _tag?: string; readonly detail?: string }
  const outcome = isProblemTag(_tag) ? _tag : "InternalError"
  return reason === undefined ? { outcome } : { outcome, reason }
}

const isProblemTag = (tag: string): tag is ProblemTag => Object.hasOwn(problemNames, tag)

const minuteMillis = 60_000

/**
 * Returns a function that counts denied requests by permission and reason. It logs at most one denial per minute for
 * each account and permission, so that a caller cannot exhaust memory or disk space.
 */
export const makeDenialLog = Effect.fnUntraced(function*(access: () => AccessTable) {
  const traffic = yield* Traffic
  const clock = yield* Clock.Clock
  const run = yield* FiberSet.makeRuntime()
  const logged = new Set<string>()
  let minute = 0

  const isFirstInMinute = (key: string): boolean => {
    const now = Math.floor(clock.currentTimeMillisUnsafe() / minuteMillis)
    if (now !== minute) logged.clear()
    minute = now
    return !logged.has(key) && logged.add(key) !== undefined
  }

  return (caller: Caller, does: Operation, name: string | undefined, { _tag, detail }: NotAllowed): void => {
    const right = required[does]
    countDenial(traffic, right, reasonOf(caller, _tag))
    const identity = callerFields(access(), caller)
    if (!isFirstInMinute(`${right} ${identity.account}`)) return
    const denial = {
      does: operationNames[does],
      ...(name !== undefined && { to: { lock: name } }),
      outcome: problemNames[_tag],
      reason: detail,
      right: permissionNames[right]
    }
    run(logAlways(Effect.annotateLogs(Effect.logWarning("Denied a request"), { ...denial, ...identity })))
  }
})

const reasonOf = (caller: Caller, _tag: NotAllowed["_tag"]): DenialReason => {
  if (_tag === "Forbidden") return "no-right"
  return caller.key === null && tokenOf(caller) === undefined ? "no-key" : "bad-key"
}
