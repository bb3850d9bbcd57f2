/**
 * Replies of the Redis port as values. Throughout this folder, a string holds bytes: one character below 256 for each.
 */

/** A simple string, such as `OK`. */
export class Status {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** A map. RESP2 encodes it as a flat array. */
export class MapReply {
  readonly entries: ReadonlyArray<readonly [Reply, Reply]>

  constructor(entries: ReadonlyArray<readonly [Reply, Reply]>) {
    this.entries = entries
  }
}

/**
 * An error reply. The first word of the message is its code. It does not extend `Error`, because a client can cause
 * thousands of these in one command and nothing reads their stack traces.
 */
export class RedisError {
  readonly message: string

  constructor(message: string) {
    this.message = message
  }
}

/** RESP2 distinguishes a missing array, such as the reply to an aborted `EXEC`, from a missing string. */
export const nullArray = Symbol("null array")

export type Reply = number | string | null | typeof nullArray | Status | MapReply | RedisError | ReadonlyArray<Reply>

export const ok = new Status("OK")

/** Pub/sub messages, sent one after another. They never appear inside another reply. */
export class Pushes {
  readonly messages: ReadonlyArray<ReadonlyArray<Reply>>

  constructor(messages: ReadonlyArray<ReadonlyArray<Reply>>) {
    this.messages = messages
  }
}
