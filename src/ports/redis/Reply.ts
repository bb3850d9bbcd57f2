/**
 * Value types for Redis replies. Throughout this folder, strings are binary: each character represents one byte.
 */

/** A RESP simple string, such as `OK`. */
export class Status {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** A RESP3 map reply. RESP2 encodes a map as a flat array. */
export class MapReply {
  readonly entries: ReadonlyArray<readonly [Reply, Reply]>

  constructor(entries: ReadonlyArray<readonly [Reply, Reply]>) {
    this.entries = entries
  }
}

/**
 * An error reply. The first word of the message is the error code. This class does not extend `Error`, because one
 * command can cause thousands of errors and their stack traces would never be read.
 */
export class RedisError {
  readonly message: string

  constructor(message: string) {
    this.message = message
  }
}

/** RESP2 distinguishes a missing array, such as the reply to an aborted `EXEC`, from a missing string. */
export const nullArray = Symbol("null array")

export type Reply =
  | boolean
  | number
  | string
  | null
  | typeof nullArray
  | Status
  | MapReply
  | RedisError
  | ReadonlyArray<Reply>

export const ok = new Status("OK")

/** Pub/sub messages, sent one after another. They never appear inside another reply. */
export class Pushes {
  readonly messages: ReadonlyArray<ReadonlyArray<Reply>>

  constructor(messages: ReadonlyArray<ReadonlyArray<Reply>>) {
    this.messages = messages
  }
}
