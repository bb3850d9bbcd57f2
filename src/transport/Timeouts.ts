/**
 * The timeouts of peer connections. They grow with the election timeout, so that the transport never gives up on a slow
 * peer before Raft does. A crash is detected without them, because the operating system closes the connections.
 */
export interface Timeouts {
  /** The limit for a TCP connect, excluding the DNS lookup. */
  readonly connectMillis: number
  /** The limit for the whole handshake, which takes up to five round trips. */
  readonly handshakeMillis: number
  /** How long an established connection may receive nothing. */
  readonly idleMillis: number
}

export const timeoutsFor = (electionMillisMax: number): Timeouts => {
  const connectMillis = Math.max(1_000, electionMillisMax)
  return { connectMillis, handshakeMillis: 5 * connectMillis, idleMillis: Math.max(1_000, 2 * electionMillisMax) }
}
