/**
 * Checks that a lock is never granted without permission, and never denied to a client that has permission. It wraps
 * one node's guard, and compares its decisions with the account model.
 *
 * A node decides based on the changes that it has applied. So the permission must have existed after some change no
 * older than the node's state when the request arrived and, for a waiter, shortly before the grant.
 */
import { Clock, Effect } from "effect"
import { isNotAllowed } from "../../../src/api/LaterProblems.ts"
import { type Caller, nobody } from "../../../src/server/access/Caller.ts"
import { type Locks, makeLocks } from "../../../src/server/Locks.ts"
import type { AccountBook } from "./AccountModel.ts"
import type { NodeRules } from "./NodeRules.ts"
import type { NodeTally } from "./NodeTally.ts"

interface Ground {
  readonly id: string
  readonly book: AccountBook
  readonly rules: NodeRules
  readonly tally: NodeTally
  /** How many changes the node has applied. */
  readonly changes: () => number
}

interface Asked {
  readonly caller: Caller
  readonly lock: string
  readonly since: number
  /** A force-release needs additional permissions. */
  readonly isTakingBack: boolean
}

export const watched = (ground: Ground, locks: Locks["Service"]) =>
  Effect.map(Clock.Clock, (clock) => {
    const now = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    /** When the node was first observed with each number of changes. */
    const seen: Array<{ readonly changes: number; readonly atMillis: number }> = []
    const look = (): number => {
      const changes = ground.changes()
      if (seen.at(-1)?.changes !== changes) seen.push({ changes, atMillis: now() })
      return changes
    }
    const begin = (caller: Caller, lock: string, takeBackMs: number | undefined): Asked => (
      { caller, lock, since: look(), isTakingBack: takeBackMs !== undefined }
    )
    const judge = (asked: Asked, isRefused: boolean): void => {
      const latest = look()
      const { atMillis: _, changes } = seen.findLast(({ atMillis }) => atMillis <= now() - graceMillis) ?? seen[0]!
      const fault = faultIn(ground, { ...asked, late: Math.max(asked.since, changes), latest, isRefused })
      if (fault !== null) ground.rules.breaks(`permissions: ${ground.id} ${fault}`)
    }
    return {
      look,
      locks: makeLocks({
        ...locks,
        perform: (operation, inSession, settle) => {
          if (operation._tag !== "Acquire") return locks.perform(operation, inSession, settle)
          const asked = begin(inSession.caller ?? nobody, operation.lock, operation.takeBackMs)
          return locks.perform(operation, inSession, (answer) => {
            if (answer._tag === "Granted" || isNotAllowed(answer)) judge(asked, answer._tag !== "Granted")
            settle(answer)
          })
        }
      })
    }
  })

interface Judged extends Asked {
  readonly late: number
  readonly latest: number
  readonly isRefused: boolean
}

const faultIn = (
  { book, tally }: Ground,
  { caller: { key }, isRefused, isTakingBack, late, latest, lock, since }: Judged
) => {
  if (isRefused) tally.refusals += 1
  else if (key !== null) tally.grantsByKey += 1
  const who = book.accountOf(key, latest) ?? "a client without a valid key"
  if (!isRefused && !book.some(key, lock, late, latest)) return `grants ${lock} to ${who}, who lacks permission`
  const isWronged = isRefused && !isTakingBack && book.each(key, lock, since, latest)
  return isWronged ? `denies ${lock} to ${who}, who has permission` : null
}

/** A node cancels a waiter within half a second of learning that it has lost its permission. */
const graceMillis = 600
