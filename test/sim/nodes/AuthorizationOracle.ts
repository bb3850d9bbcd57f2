/**
 * Checks that a lock is never granted without permission, and never denied to a client that has permission. It wraps
 * one node's guard, and compares its decisions with the account model.
 *
 * A node decides based on the changes that it has applied. So the permission must have existed after some change no
 * older than the node's state when the request arrived and, for a waiter, shortly before the grant.
 */
import { Clock, Effect } from "effect"
import { isNotAllowed } from "../../../src/api/Problems.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { type Locks, makeLocks } from "../../../src/server/locks/Locks.ts"
import type { AccountModel } from "./AccountModel.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import type { Running } from "./NodeHost.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { ViolationLog } from "./ViolationLog.ts"

interface OracleDeps {
  readonly id: string
  readonly accountModel: AccountModel
  readonly violations: ViolationLog
  readonly stats: NodeStats
  /** Returns how many access changes the node has applied. */
  readonly changes: () => number
}

interface AcquireRequest {
  readonly caller: Caller
  readonly lock: string
  readonly since: number
  /** Whether the acquire also force-releases the lock, which needs additional permissions. */
  readonly isForceRelease: boolean
}

export const watched = (deps: OracleDeps, locks: Locks["Service"]) =>
  Effect.map(Clock.Clock, (clock) => {
    const now = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    /** When the node was first observed with each number of changes. */
    const seen: Array<{ readonly changes: number; readonly atMillis: number }> = []
    const poll = (): number => {
      const changes = deps.changes()
      if (seen.at(-1)?.changes !== changes) seen.push({ changes, atMillis: now() })
      return changes
    }
    const begin = (caller: Caller, lock: string, takeBackMs: number | undefined): AcquireRequest => (
      { caller, lock, since: poll(), isForceRelease: takeBackMs !== undefined }
    )
    const check = (request: AcquireRequest, isDenied: boolean): void => {
      const latest = poll()
      const { atMillis: _, changes } = seen.findLast(({ atMillis }) => atMillis <= now() - graceMillis) ?? seen[0]!
      const fault = violationOf(deps, { ...request, late: Math.max(request.since, changes), latest, isDenied })
      if (fault !== null) deps.violations.report(`permissions: ${deps.id} ${fault}`)
    }
    return {
      poll,
      locks: makeLocks({
        ...locks,
        perform: (operation, inSession, settle) => {
          if (operation._tag !== "Acquire") return locks.perform(operation, inSession, settle)
          const request = begin(inSession.caller ?? noCredentials, operation.lock, operation.takeBackMs)
          return locks.perform(operation, inSession, (answer) => {
            if (answer._tag === "Granted" || isNotAllowed(answer)) check(request, answer._tag !== "Granted")
            settle(answer)
          })
        }
      })
    }
  })

interface Decision extends AcquireRequest {
  readonly late: number
  readonly latest: number
  readonly isDenied: boolean
}

const violationOf = (
  { accountModel, stats }: OracleDeps,
  { caller: { key }, isDenied, isForceRelease, late, latest, lock, since }: Decision
) => {
  if (isDenied) stats.denials += 1
  else if (key !== null) stats.grantsByKey += 1
  const who = accountModel.accountOf(key, latest) ?? "a client without a valid key"
  if (!isDenied && !accountModel.some(key, lock, late, latest)) return `grants ${lock} to ${who}, who lacks permission`
  const isWronglyDenied = isDenied && !isForceRelease && accountModel.each(key, lock, since, latest)
  return isWronglyDenied ? `denies ${lock} to ${who}, who has permission` : null
}

/**
 * Starts the check of a Redis or etcd acquire. Call the result if the node accepts the request: the caller must have
 * had permission after some change that is no older than the node's state at the start.
 */
export const beginPortAcquire = (context: ProgramContext, { auth, node }: Running, { key }: Caller, lock: string) => {
  const { host, oracle: { accountModel }, violations } = context
  const since = node.access().changes
  return (): void => {
    if (auth.guard === null || accountModel.some(key, lock, since, node.access().changes)) return
    violations.report(`permissions: ${host.name} acquires ${lock} without permission`)
  }
}

/** A node cancels a waiter within half a second of learning that it has lost its permission. */
const graceMillis = 600
