/**
 * Tracks the expiry of the operator's certificates and of access keys. The metrics always show the dates, and the log
 * warns 30 days, 7 days and 1 day in advance. A monthly key skips the first warning, which would be due at once.
 */
import { Clock, DateTime, Effect, Layer } from "effect"
import type { AccessState } from "../../access/AccessState.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { type FileState, FileStates } from "../../transport/keys/WatchedKeyFiles.ts"

export interface Expiry {
  readonly what: string
  readonly endsAtMillis: number
  /** The lifetime of an access key. */
  readonly lifetimeDays?: number
}

const dayMillis = 86_400_000

/** The alert fires 7 days in advance, which is at least half the lifetime of such a key. */
const shortLivedDaysMax = 14
/** The longest month, and a margin for clock skew. */
const monthlyDaysMax = 32

/**
 * Lists the expiry times of certificates and accounts. An account expires when its last key does. The list omits
 * short-lived keys, whose expiry is expected, and keys that expired more than a week ago.
 */
export const expiriesOf = (
  files: ReadonlyMap<string, FileState>,
  { accounts }: AccessState,
  nowMillis: number
): ReadonlyArray<Expiry> => {
  const expiries: Array<Expiry> = []
  for (const [what, { expiry }] of files) {
    if (expiry !== null) expiries.push({ what, endsAtMillis: expiry.endsAtMillis })
  }
  for (const { keys, name } of accounts) {
    const [last] = keys.toSorted((one, other) => (other.endsAt ?? Infinity) - (one.endsAt ?? Infinity))
    if (last === undefined || last.endsAt === null || last.endsAt <= nowMillis - 7 * dayMillis) continue
    const lifetimeDays = (last.endsAt - last.madeAt) / dayMillis
    if (lifetimeDays > shortLivedDaysMax) {
      expiries.push({ what: `keys of ${name}`, endsAtMillis: last.endsAt, lifetimeDays })
    }
  }
  return expiries
}

/** The numbers of days before an expiry at which a warning is logged. */
const stages = [0, 1, 7, 30]

export const layer = Layer.effectDiscard(Effect.gen(function*() {
  const { access } = yield* RaftNode
  const files = yield* FileStates
  const clock = yield* Clock.Clock
  const logged = new Map<string, string>()
  const check = Effect.suspend(() => {
    const now = clock.currentTimeMillisUnsafe()
    const expiries = expiriesOf(files, access().state, now)
    const current = new Set(expiries.map(({ what }) => what))
    for (const what of logged.keys()) if (!current.has(what)) logged.delete(what)
    return Effect.forEach(expiries, ({ endsAtMillis, lifetimeDays = Infinity, what }) => {
      const applicable = lifetimeDays > monthlyDaysMax ? stages : stages.slice(0, -1)
      const stage = applicable.find((days) => endsAtMillis - now <= days * dayMillis)
      const warning = `${endsAtMillis} ${stage}`
      if (stage === undefined || logged.get(what) === warning) return Effect.void
      logged.set(what, warning)
      const log = stage === 0
        ? Effect.logWarning("A certificate or access key has expired: replace it")
        : Effect.logWarning("A certificate or access key expires soon: replace it")
      return Effect.annotateLogs(log, { what, endsAt: DateTime.formatIso(DateTime.makeUnsafe(endsAtMillis)) })
    }, { discard: true })
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(check, Effect.sleep("10 minutes"))))
}))
