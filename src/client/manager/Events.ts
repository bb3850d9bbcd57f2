/**
 * The inputs and outputs of the connection manager. `docs/internals/connection-manager.md` specifies when a driver
 * reports each event, and how it performs each action.
 */
export interface Options {
  /** False if the client uses only plain HTTP. */
  readonly canStream: boolean
  /** False if the transport has no plain HTTP. */
  readonly canFallBack: boolean
  readonly keepsSpare: boolean
  /** Whether ties between addresses follow the given order, instead of a random one. */
  readonly isOrdered?: boolean
  /** From 1 to 2³¹ − 2. */
  readonly seed: number
}

/** A probe is a single HTTP request that tests whether an address works without a stream. */
export type Kind = "stream" | "http" | "probe"

/** `unreachable` is a failure of DNS, TCP or TLS, and `refused` an HTTP status that a retry would not change. */
export type Failure = "unreachable" | "refused" | "unauthenticated" | "failed"

export interface NodeState {
  /** Empty if unknown. */
  readonly node: string
  /** The leader's node ID or address; empty if unknown. */
  readonly leader: string
  readonly isReady: boolean
  /** The node closes a connection that is idle for this long; `never` if it does not. */
  readonly idleMillis: number
}

/** A summary of the client's work. The manager does not track single requests, so a request costs no step. */
export interface Load {
  /** The sessions that hold or await a lock. */
  readonly sessions: number
  /** The pending acquires that wait for a lock. */
  readonly waits: number
  /** All other pending requests, without pings. */
  readonly requests: number
  /** The renewals among `requests`. */
  readonly renewals: number
  /** The acquires that a node has answered since the previous tick. A wait counts only if it was granted. */
  readonly acquires: number
  /** Whether the active connection has completed a request or a wait since the previous tick. */
  readonly hasProgress: boolean
  /** Whether a wait was sent since the previous tick, and no request has completed after that. */
  readonly hasNewWait: boolean
  /** The time since the oldest of `requests` was first sent, or 0. */
  readonly oldestMillis: number
  /** The shortest TTL of the sessions and requests, or `never`. */
  readonly ttlMillis: number
  /** The least time that is left of a lease whose renewal is pending, or `never`. Not negative. */
  readonly leaseMillis: number
  /** While no connection is active, the least time until a caller's deadline. Otherwise `never`. Not negative. */
  readonly deadlineMillis: number
  /** The time by which the acquire window extends the timeouts, because the client or its node has a backlog. */
  readonly allowanceMillis: number
  /** The connections that have not responded to a request other than a wait or a ping. */
  readonly undrained: ReadonlyArray<number>
}

export type Event =
  | { readonly type: "addresses"; readonly addresses: ReadonlyArray<string> }
  | { readonly type: "tick" } & Load
  | { readonly type: "opened" | "node"; readonly id: number } & NodeState
  | { readonly type: "closed"; readonly id: number; readonly failure: Failure }
  | { readonly type: "pong" | "failing" | "outdated"; readonly id: number }

export type Action =
  | { readonly type: "dial"; readonly id: number; readonly address: string; readonly kind: Kind }
  /** `move` replaces a connection that works, and `switch` a connection that has failed or does not exist. */
  | { readonly type: "switch" | "move" | "ping" | "drain" | "close"; readonly id: number }
  | { readonly type: "resend"; readonly ageMillis: number }
  | { readonly type: "renew" }
  | { readonly type: "fallback"; readonly address: string }
