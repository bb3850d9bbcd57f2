/**
 * Generates the parameters of simulated client requests. Each lock has a fixed kind: exclusive, read-write, or
 * semaphore.
 */
import { LockName } from "../../lock/Identifiers.ts"
import type { Rng } from "../Rng.ts"
import type { Clients, Scenario } from "../Scenario.ts"

export interface AcquireSpec {
  readonly lock: LockName
  readonly owner: string
  readonly mode: "exclusive" | "shared"
  readonly permits: number
  readonly waitMs: number
  readonly lockDelayMs: number
  readonly maxHoldMs?: number
  readonly take?: number
  readonly resize?: boolean
  readonly takeBackMs?: number
  readonly runKey?: string
}

export const drawAcquire = (
  rng: Rng,
  { clients, seed }: Pick<Scenario, "clients" | "seed">,
  acquireNumber: number
): AcquireSpec => {
  const lockIndex = rng.between(0, clients.locks - 1)
  const kind = kinds[(lockIndex + seed) % kinds.length]!
  return {
    lock: LockName.make(`lock${lockIndex + 1}`),
    owner: `visit${acquireNumber}`,
    mode: kind === "rw" && rng.chance(0.6) ? "shared" : "exclusive",
    permits: kind === "semaphore" ? 2 : 1,
    waitMs: Math.floor(rng.next() * clients.waitMillisMax),
    lockDelayMs: rng.chance(0.2) ? 100 : 0,
    ...(rng.chance(0.2) ? { maxHoldMs: Math.ceil(clients.holdMillisMax * 1.5) } : {}),
    ...(clients.powerRate > 0 ? drawAdvancedOptions(rng, clients, kind, acquireNumber) : {})
  }
}

/** With one seed in four, turns most acquires into runs of one job. All clients work through the same keys. */
export const withRunKey = (acquire: AcquireSpec, seed: number, acquireNumber: number): AcquireSpec => {
  if (seed % 4 !== 1 || acquireNumber % 4 === 0) return acquire
  const { resize: _, take: __, ...others } = acquire
  return { ...others, lock: jobLock, mode: "exclusive", permits: 1, runKey: `key ${Math.floor(acquireNumber / 2)}` }
}

const jobLock = LockName.make("job")

const kinds = ["exclusive", "rw", "semaphore"] as const

/** The largest permit limit of any semaphore in the simulation. */
export const permitsMax = 4

/**
 * Some acquires force-release the current holders, take several permits, or resize the semaphore. Some send 0 for
 * `takeBackMs`, as a program does for an unset field, which must not revoke anything.
 */
const drawAdvancedOptions = (
  rng: Rng,
  clients: Clients,
  kind: (typeof kinds)[number],
  acquireNumber: number
): Partial<AcquireSpec> => {
  const within = rng.chance(clients.powerRate) ? drawGraceMillis(rng, clients) : undefined
  const takeBack = within === undefined ? {} : { takeBackMs: acquireNumber % 3 === 0 ? 0 : within }
  if (kind === "rw") return takeBack
  // A lock with a limit of 1 rejects a different limit unless it is idle.
  const wantsOther = rng.chance(kind === "semaphore" ? clients.powerRate : clients.powerRate / 4)
  const resize = wantsOther ? { resize: true, permits: rng.between(2, permitsMax) } : {}
  const most = resize.permits ?? (kind === "semaphore" ? 2 : 1)
  return {
    ...takeBack,
    ...resize,
    ...(most > 1 && rng.chance(clients.powerRate) ? { take: rng.between(2, most) } : {})
  }
}

/** Picks a random grace period for a force-release. With 0, the holder may not notice that it has lost the lock. */
export const drawGraceMillis = (rng: Rng, { takesAtOnce, ttlMillis }: Clients): number =>
  takesAtOnce && rng.chance(0.3) ? 0 : rng.between(1, Math.floor(1.5 * ttlMillis))

/** Picks a new TTL for some renewals. The new TTL never exceeds the session's initial TTL. */
export const drawTtl = (rng: Rng, { powerRate, ttlMillis }: Clients): { readonly ttlMs: number } | undefined =>
  powerRate > 0 && rng.chance(0.2) ? { ttlMs: rng.pick([Math.ceil(ttlMillis / 2), ttlMillis]) } : undefined
