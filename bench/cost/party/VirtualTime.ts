/**
 * Replaces a party's clocks and timeouts with ones that only the benchmark advances. A process that runs fifty times
 * slower under Valgrind then sends the same heartbeats and renewals as one that runs at full speed.
 */
import os from "node:os"
import timers from "node:timers"

const epochMillis = Date.UTC(2030, 0, 1)

let nowMillis = 1_000

/** Pending timeouts by deadline. Like Node's own, they have a resolution of one millisecond. */
const pending = new Map<number, Set<Timeout>>()

class Timeout {
  readonly callback: () => void
  readonly deadline: number

  constructor(callback: () => void, deadline: number) {
    this.callback = callback
    this.deadline = deadline
  }

  unref(): this {
    return this
  }
}

const setTimeout = (callback: () => void, millis = 1): Timeout => {
  const timeout = new Timeout(callback, Math.ceil(nowMillis + Math.max(1, millis)))
  pending.set(timeout.deadline, (pending.get(timeout.deadline) ?? new Set<Timeout>()).add(timeout))
  return timeout
}

const clearTimeout = (timeout: Timeout | null | undefined): void => {
  if (timeout) pending.get(timeout.deadline)?.delete(timeout)
}

/** Must run before the measured code is loaded, because that code keeps references to the timer functions. */
export const install = (): void => {
  for (const owner of [globalThis, timers]) Object.assign(owner, { clearTimeout, setTimeout })
  Date.now = () => epochMillis + Math.floor(nowMillis)
  performance.now = () => nowMillis
  os.uptime = () => nowMillis / 1_000
  process.hrtime.bigint = () => BigInt(Math.round(nowMillis * 1e6))
}

/** Advances the clocks, and fires the timeouts that become due. */
export const advance = (millis: number): void => {
  const first = Math.floor(nowMillis) + 1
  nowMillis += millis
  for (let deadline = first; deadline <= nowMillis; deadline++) {
    pending.get(deadline)?.forEach(({ callback }) => callback())
    pending.delete(deadline)
  }
}
