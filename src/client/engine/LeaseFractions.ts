/** The fractions of a session's TTL that the client counts from the send time of its last successful renewal. */

export const renewFraction = 1 / 3

export const jeopardyFraction = 2 / 3

/** The locks are then lost. The rest of the TTL allows for clock drift and for the holders to stop. */
export const lostFraction = 0.9
