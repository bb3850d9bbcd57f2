/**
 * The constants of the connection manager (`docs/internals/connection-manager.md`).
 */
export const constants = {
  /** Tick interval of a busy client. */
  busyTickMillis: 50,
  /** Tick interval while a response or a connection is awaited. */
  tickMillis: 100,
  /** Tick interval at other times. */
  quietTickMillis: 500,
  /** Each tick with progress adds this to the client's activity, from which elapsed time is subtracted. */
  activityMillis: 500,
  /** The activity at which a client is busy. */
  busyMillis: 4_000,
  /** The maximum activity. */
  activityMillisMax: 10_000,
  /** Initial request timeout of a busy client, unless it has several calls in progress at the leader. */
  busyTimeoutMillis: 100,
  /** Initial request timeout of other clients, or the duration of the handshake if that is longer. */
  timeoutMillis: 500,
  /** The maximum request timeout, and the longest delay, before jitter, of a holder's or waiter's urgent dial. */
  timeoutMillisMax: 4_000,
  /** If only renewals are pending, they may take half of the remaining lease, up to this time. */
  renewalMillisMax: 15_000,
  /** From this many pending renewals until none is left, the same applies to a client with waits. */
  bulkRenewals: 16,
  /** A raised timeout halves at this interval. */
  timeoutHalfLifeMillis: 10_000,
  /** Interval at which waits are resent over HTTP. */
  httpWaitMillis: 5,
  /** How long a `failing` event counts. */
  failingMillis: 1_000,
  /** A new wait without any response causes a renewal after this time. */
  confirmWaitMillis: 500,
  /** Ping timeout, and the ping interval of a new wait. */
  pingMillis: 1_000,
  /**
   * A waiter's ping interval is a quarter of its newest wait's age, up to this value. A tick restarts that age if it
   * reports more waits, or both a response and a sent wait. A waiter's renewal has the same timeout, also over HTTP,
   * unless the node has been silent since `pingMillis` before the renewal.
   */
  waitPingMillisMax: 4_500,
  /** A stream's shortest ping interval is this multiple of its latest pong's delay, up to `silentMillisMax`. */
  pingSpacing: 16,
  /** A silent stream is closed after this time. */
  silentMillisMax: 10_000,
  /** An idle client closes its spare after this time. */
  spareIdleMillis: 20_000,
  /** An idle client may close its active connection after this time, except the stream of a repeating client. */
  idleMillis: 60_000,
  /** Dial timeout. */
  dialMillisMax: 20_000,
  /** With this many unfinished dials, not counting extra dials, no backoff starts another. */
  dialsMax: 8,
  /** Delay after an unfinished dial, until a majority is unfinished. Jitter adds up to half. */
  secondDialMillis: 250,
  /** The same after that majority. */
  thirdDialMillis: 4_000,
  /** The same after more, and before a search. Also the delay of a dial to the leader after a late response. */
  laterDialMillis: 10_000,
  /** Dials to connect without a backoff: one per address, at least two, and at most this many. */
  quickDialsMax: 5,
  /** Further dials whose backoff is at most `secondDialMillis`, so that a waiter resumes within its grace period. */
  waiterDials: 9,
  /** First backoff to connect. Every backoff doubles, and jitter removes up to a third. */
  connectMillis: 100,
  /** Longest backoff to connect, for a holder or waiter; at most a quarter of the remaining lease. */
  sessionConnectMillisMax: 1_000,
  /** The same for other clients. This backoff resets after the same time. */
  connectMillisMax: 2_000,
  /** First backoff to replace a connection, after one immediate dial. */
  replaceMillis: 500,
  /**
   * The limit on extra dials, until the client has needed no search for `backoffResetMillis`. After as many searches,
   * it makes none.
   */
  extraDials: 5,
  /** After `quickDialsMax` replacements, the shortest backoff and resend interval over HTTP, whatever the lease. */
  httpReplaceMillis: 3_000,
  /** An acquire is repeated if it follows another within this time. The client is then repeating for as long. */
  repeatMillis: 300_000,
  /** How long a client tries to reach the leader after a repeated acquire. */
  followMillis: 5_000,
  /** First backoff to reach the leader, after one immediate attempt. It resets after `repeatMillis`. */
  leaderMillis: 10_000,
  /** The same for a busy client, for which forwarding is most expensive. It resets after `backoffResetMillis`. */
  busyLeaderMillis: 100,
  /** First backoff of a search. */
  searchMillis: 1_000,
  /** Random extra delay of a search for a spare; at most two thirds of the TTL. */
  searchSpreadMillisMax: 10_000,
  /** The longest backoff. Also how long a client adapts to late responses, and tolerates them after a failover. */
  backoffMillisMax: 60_000,
  /** A backoff resets when its reason has been absent for this long. */
  backoffResetMillis: 15_000,
  /** A stream that ends sooner counts as failed. A handshake hangs after this time plus four times the probe's. */
  stableMillis: 1_000,
  /**
   * How long streams must fail at an address that has streamed. Also the random extra delay of a search for a stream.
   */
  fallbackMillis: 2_000,
  /** An address selects HTTP for twice as long as its streams have failed, up to this time. */
  httpMillisMax: 120_000
} as const

/** Stands for an unlimited duration. All quantities are integers, so that every language computes the same results. */
export const never = 1_000_000_000_000

export const divide = (millis: number, by: number): number => Math.floor(millis / by)

export const clamp = (value: number, min: number, max: number): number => Math.max(min, Math.min(value, max))
