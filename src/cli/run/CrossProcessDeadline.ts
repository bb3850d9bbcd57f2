/**
 * A deadline on the two clocks that all processes on a machine share: the monotonic clock, and the uptime, which keeps
 * running during suspend. The deadline expires as soon as either clock reaches it.
 */
import { uptime } from "node:os"

export interface Deadline {
  readonly monotonicMs: number
  readonly uptimeMs: number
  /** How long before the deadline the command receives SIGTERM. */
  readonly graceMs: number
  /** How long other processes may outlive a command that was stopped without a deadline. */
  readonly ttlMs: number
}

/** The fraction of the lease that the command gets for cleanup between SIGTERM and the deadline. */
const graceShare = 0.2

interface Moment {
  readonly monotonicMs: number
  readonly uptimeMs: number
}

export const now = (): Moment => ({ monotonicMs: Number(process.hrtime.bigint()) / 1e6, uptimeMs: uptime() * 1000 })

/**
 * Computes a deadline from a clock reading and the time left. Read the clocks before computing `millisLeft`, so that a
 * process pause between the two steps does not count as remaining time.
 */
export const deadlineAt = ({ monotonicMs, uptimeMs }: Moment, millisLeft: number, leaseMillis: number): Deadline => ({
  monotonicMs: monotonicMs + millisLeft,
  uptimeMs: uptimeMs + millisLeft,
  graceMs: leaseMillis * graceShare,
  ttlMs: leaseMillis
})
