/**
 * Formats durations, sizes, expiry times and account limits for display.
 */
import type { AccountLimits } from "../../access/AccessState.ts"

/** Formats a duration, rounded down to at most two units: `3d 4h`, `5m 12s`, `250ms`. */
export const duration = (millis: number): string => {
  if (millis < 1000) return `${millis}ms`
  const parts = units.map(({ millisEach, name, wrap }) => ({ count: Math.floor(millis / millisEach) % wrap, name }))
  const first = parts.findIndex(({ count }) => count > 0)
  return parts.slice(first, first + 2).filter(({ count }) => count > 0).map(({ count, name }) => `${count}${name}`)
    .join(" ")
}

const units = [
  { name: "d", millisEach: 86_400_000, wrap: Infinity },
  { name: "h", millisEach: 3_600_000, wrap: 24 },
  { name: "m", millisEach: 60_000, wrap: 60 },
  { name: "s", millisEach: 1000, wrap: 60 }
]

/** Formats a byte count in binary units, like `ls -h`: `812 B`, `1.2 MiB`. */
export const size = (bytes: number): string => {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), sizeUnits.length - 1)
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${sizeUnits[power]}`
}

const sizeUnits = ["B", "KiB", "MiB", "GiB", "TiB"]

interface ExpiringGrant {
  readonly expiresInMs: number
  readonly expires?: "never"
  /** Set if the holder has finished its work, and the lock stays held only until its minimum hold time has passed. */
  readonly kept?: true
}

/** Formats a grant's remaining time for the "expires in" column. */
export const expiry = ({ expires, expiresInMs, kept }: ExpiringGrant): string =>
  expires ?? `${duration(expiresInMs)}${kept ? ", kept" : ""}`

/** Formats an account's limits for appending to its permissions, such as `, sessions 5, rate 100`. */
export const limitsSuffix = (limits: AccountLimits = {}): string =>
  Object.entries(limits).map(([name, max]) => `, ${name} ${max === 0 ? "unlimited" : max}`).join("")
