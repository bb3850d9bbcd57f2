/**
 * Chooses where the token counter of a restored cluster starts: at the wall clock, in microseconds. No cluster issues a
 * million tokens a second, so that is above every token of every earlier cluster, including those that no backup shows.
 */
import { DateTime, Effect } from "effect"
import { BackupRefused } from "./Backup.ts"

/** What a backup, or any other copy of an earlier cluster's state, shows of that cluster. */
export interface HighWaterMarks {
  readonly lastToken: number
  /** The leader's wall clock at the last entry, or 0 if unknown. */
  readonly wallMillis: number
}

/**
 * Fails if the clock is visibly too early, unless the operator's `tokensAbove` exceeds the known tokens. The message
 * has no value for that flag, because the old cluster has issued more tokens than are known.
 */
export const restoredCounter = (
  clockMicros: number,
  { lastToken, wallMillis }: HighWaterMarks,
  tokensAbove: number
): Effect.Effect<number, BackupRefused> => {
  const clock = `The clock shows ${isoTime(clockMicros / 1000)}`
  if (clockMicros > counterMax) return refuse(`${clock}, which leaves too few tokens below 2^53. Correct the clock.`)
  if (tokensAbove > counterMax) return refuse(`There are too few tokens between ${tokensAbove} and 2^53.`)
  if (tokensAbove <= lastToken) {
    if (clockMicros < wallMillis * 1000) {
      return refuse(`${clock}, but the old cluster's clock had reached ${isoTime(wallMillis)}. ${remedy}`)
    }
    if (clockMicros <= lastToken) {
      return refuse(`${clock}, or ${clockMicros} microseconds, but tokens have reached ${lastToken}. ${remedy}`)
    }
  }
  return Effect.succeed(Math.max(clockMicros, tokensAbove))
}

/** Leaves more tokens than a cluster can issue. The clock reaches this value in the year 2255. */
const counterMax = 2 ** 53 - 2 ** 40

const remedy = "A restored token counter starts at the clock, so correct the clock, or pass --tokens-above with a " +
  "number above every token that was ever issued."

const refuse = (message: string) => Effect.fail(new BackupRefused({ message }))

const isoTime = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(Math.floor(millis)))
