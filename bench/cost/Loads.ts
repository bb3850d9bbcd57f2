/**
 * The loads of the cost benchmark. Every worker has its own connection, so each batch holds one operation.
 */

/**
 * Workers cycle on their own locks, cycle on one shared lock, or do one cycle and then stay idle. With `connect` and
 * `renew`, a cycle is one WebSocket connection or one renewal.
 */
export type Pattern = "own" | "shared" | "once" | "connect" | "renew"

export type Protocol = "rpc" | "http" | "streaming" | "etcd"

export interface Load {
  /** The default is `rpc`. With any other protocol, only the leader, which serves the clients, is measured. */
  readonly protocol?: Protocol
  readonly workers: number
  readonly pattern: Pattern
  /** The virtual duration of a round, in which an operation travels to the followers and back to the client. */
  readonly roundMillis: number
  /** Enough cycles for V8 to optimize the code that runs once per round. */
  readonly warmUpCycles: number
  /** Enough cycles to span several garbage collections. */
  readonly measuredCycles: number
}

export const loadNames = ["fleet", "single", "contended", "http", "streaming", "etcd", "connection", "renewal"] as const
export type LoadName = typeof loadNames[number]

const fleet: Load = { workers: 256, pattern: "own", roundMillis: 2, warmUpCycles: 6_144, measuredCycles: 2_048 }

const fleetOver = (protocol: Protocol): Load => ({ ...fleet, protocol, warmUpCycles: 3_072, measuredCycles: 1_024 })

export const loads: Readonly<Record<LoadName, Load>> = {
  fleet,
  http: fleetOver("http"),
  streaming: fleetOver("streaming"),
  etcd: fleetOver("etcd"),
  connection: { ...fleetOver("streaming"), workers: 16, pattern: "connect", warmUpCycles: 1_024, measuredCycles: 512 },
  // Each round has one log entry, as in a standing fleet of 3,000 holders.
  renewal: { ...fleetOver("streaming"), pattern: "renew", roundMillis: 25 },
  single: { workers: 1, pattern: "own", roundMillis: 0.5, warmUpCycles: 1_000, measuredCycles: 500 },
  contended: { workers: 32, pattern: "shared", roundMillis: 0.5, warmUpCycles: 1_000, measuredCycles: 500 }
}

export const roles = ["client", "leader", "follower"] as const
export type Role = typeof roles[number]
