/**
 * The layout of the memory that a test shares with a peer in a worker thread: the number of messages that the peer has
 * received, and whether it could listen.
 */
export const receivedAt = 0
export const stateAt = 1

export const open = 1
export const portTaken = 2
