/**
 * Suppresses duplicate warnings: a warning is logged when it first occurs and when it changes. At most 64 subjects are
 * tracked, and all are cleared on overflow, so unknown peers cannot exhaust memory.
 */
import { Effect } from "effect"

const subjectsMax = 64

export interface WarningDedup {
  /** Runs `log` unless the previous warning about `subject` was the same. */
  readonly logOnce: (subject: string, warning: string, log: Effect.Effect<void>) => Effect.Effect<void>
  /** Forgets all logged warnings. Call after recovery, so that a recurring problem is logged again. */
  readonly reset: () => void
}

export const makeWarningDedup = (): WarningDedup => {
  const last = new Map<string, string>()
  return {
    logOnce: (subject, warning, log) =>
      Effect.suspend(() => {
        if (last.get(subject) === warning) return Effect.void
        if (last.size >= subjectsMax) last.clear()
        last.set(subject, warning)
        return log
      }),
    reset: () => last.clear()
  }
}
