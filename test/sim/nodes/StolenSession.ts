/**
 * Somebody has read the session of another client, from a terminal or a log, and tries it with a key of another
 * account, or with none. In these hands it must be no session.
 */
import { Effect } from "effect"
import type { Grant } from "../../../src/api/Locks.ts"
import * as InSession from "../../../src/server/InSession.ts"
import { pickAt } from "../../../src/sim/Fault.ts"
import type { VisitorContext } from "./LibraryClient.ts"
import type { Running } from "./NodeHost.ts"

export interface Loot extends Pick<Grant, "session" | "token"> {
  readonly account: string
  readonly lock: string
}

interface Thief extends Pick<VisitorContext, "host" | "rng" | "rules" | "tally"> {
  readonly loot: ReadonlyArray<Loot>
}

export const misuse = (
  { host, loot, rng, rules, tally }: Thief,
  { doorway: { locks } }: Running
): Effect.Effect<void> => {
  const foreign = loot.slice(-lootMax).filter(({ account }) => account !== host.account)
  if (foreign.length === 0) return Effect.void
  const { account, lock, session, token } = pickAt(foreign, rng.next())
  const used: Effect.Effect<unknown, unknown> = rng.chance(0.5)
    ? InSession.renew(locks, session)
    : InSession.release(locks, lock, { session, token })
  tally.foreignUses += 1
  const told = Effect.map(used, () => rules.breaks(`sessions: ${host.name} of ${host.account} uses one of ${account}`))
  return Effect.asVoid(Effect.timeoutOption(Effect.ignore(told), answerMillisMax))
}

/** The latest of them may still live. */
const lootMax = 5

const answerMillisMax = 1000
