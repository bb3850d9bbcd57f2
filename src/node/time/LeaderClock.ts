/**
 * The replicated clock on the leader. The clock advances in steps of monotonic time, and each step is capped. A pause
 * of the leader therefore lengthens leases and never shortens them.
 *
 * A new leader starts from the largest timestamp in its log. The clock never goes backward and never runs faster than
 * real time.
 */
export interface LeaderClock {
  /** The clock's value in whole microseconds. Fractional values would accumulate rounding errors. */
  readonly micros: number
  /** The monotonic time, in milliseconds, at which the clock was last advanced. */
  readonly readAt: number
  /** The total time that was not counted because a step exceeded the limit. */
  readonly droppedMicros: number
}

export const start = (stampMax: number, monotonicMillis: number): LeaderClock => ({
  micros: stampMax * 1000,
  readAt: monotonicMillis,
  droppedMicros: 0
})

export const advance = (self: LeaderClock, monotonicMillis: number, stepMillisMax: number): LeaderClock => {
  const elapsed = Math.max(0, Math.round((monotonicMillis - self.readAt) * 1000))
  const step = Math.min(elapsed, stepMillisMax * 1000)
  return {
    micros: self.micros + step,
    readAt: Math.max(self.readAt, monotonicMillis),
    droppedMicros: self.droppedMicros + elapsed - step
  }
}

/** The timestamp for an entry created now, in whole milliseconds. */
export const stamp = (self: LeaderClock): number => Math.floor(self.micros / 1000)

/** The time until the clock reaches `stampMillis`, assuming that the leader is not paused. */
export const millisUntil = (self: LeaderClock, stampMillis: number): number =>
  Math.max(0, Math.ceil((stampMillis * 1000 - self.micros) / 1000))
