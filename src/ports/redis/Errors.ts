/**
 * Errors of the Redis port. A plain `RedisError` is an error that Redis would also return. A `Rejection` is specific to
 * Holdfast: it is counted and logged, and it aborts the whole script or transaction in which it occurs.
 */
import { RedisError, type Reply } from "./Reply.ts"

/**
 * The error code of a rejection. For `ERR`, phpredis (used by Laravel) returns `false`, which callers take to mean that
 * the lock is held. An acquire that fails for any other reason must therefore use a code that makes every client throw.
 */
type Code = "ERR" | "REJECTED" | "UNCERTAIN" | "TRYAGAIN" | "CLUSTERDOWN" | "NOAUTH" | "NOPERM" | "WRONGPASS"

export class Rejection extends RedisError {
  /** A short, constant name for the cause of the rejection, used in the log. */
  readonly reason: string
  /** The error message as a regular string. `message` holds the same text as UTF-8 bytes. */
  readonly text: string

  constructor(code: Code, reason: string, sentence: string) {
    const text = `${code} ${sentence}`
    super(Buffer.from(text).toString("latin1"))
    this.reason = reason
    this.text = text
  }
}

/** `MOVED`, for a cluster client. A node recognizes such clients only by their host, so others can receive it too. */
export class Redirect extends RedisError {}

/** Whether the reply means that the client should use another node. */
export const requiresFailover = (reply: unknown): boolean =>
  reply instanceof Redirect || (reply instanceof Rejection && reply.reason === "NoLeader")

/** Truncates client input and replaces unprintable bytes, so that the input can be quoted in a message. */
export const printable = (bytes: string): string => bytes.slice(0, 64).replaceAll(/[^ -~]/g, "?")

/** The error for an unsupported command. Clients match the text `ERR unknown command` to detect optional commands. */
export class UnknownCommand extends Rejection {
  readonly command: string

  constructor(command: string) {
    const name = printable(command)
    const hint = alternatives.get(name.toUpperCase()) ?? ""
    super("ERR", "unsupported", `unknown command '${name}': Holdfast stores locks, not data. ${hint}`.trimEnd())
    this.command = name.toUpperCase()
  }
}

const alternatives: ReadonlyMap<string, string> = new Map([
  ...["KEYS", "SCAN", "DBSIZE", "CLIENT LIST"].map((name) => [name, "To list locks: holdfast locks"] as const),
  ...["MONITOR", "SUBSCRIBE", "PSUBSCRIBE"].map((name) => [name, "To follow events: holdfast watch"] as const),
  ...["EXPIREAT", "PEXPIREAT"].map((name) => [name, "To set a TTL: EXPIRE NAME SECONDS"] as const),
  ...["FLUSHALL", "FLUSHDB"].map((name) =>
    [name, "It works only under holdfast dev. To force-release a lock: holdfast free NAME"] as const
  )
])

/** Creates the error for a Redis option, Lua function or command usage that Holdfast does not support. */
export const unsupported = (what: string, hint = ""): Rejection =>
  new Rejection("ERR", "unsupported", `Holdfast does not support ${what}. ${hint}`.trimEnd())

export const overLimit = (limit: string): Rejection => new Rejection("ERR", "limit", `Holdfast allows ${limit}.`)

export const syntaxError = new RedisError("ERR syntax error")

const notAnInteger = new RedisError("ERR value is not an integer or out of range")

export const wrongArity = (command: string): RedisError =>
  new RedisError(`ERR wrong number of arguments for '${command.toLowerCase()}' command`)

/** Checks the argument count. As in Redis, `arity` includes the command name, and a negative arity is a minimum. */
export const checkArity = (command: string, arity: number, wordCount: number): void => {
  if (arity < 0 ? wordCount < -arity : wordCount !== arity) throw wrongArity(command)
}

/** Parses a 64-bit integer as strictly as Redis does. Above 2^53 the result is rounded. */
export const parseInteger = (text: string | undefined): number => {
  if (text === undefined || !/^(0|-?[1-9]\d{0,18})$/.test(text)) throw notAnInteger
  if (text.length >= 19 && BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) throw notAnInteger
  return Number(text)
}

/** Runs a command in a transaction or script, and returns a thrown `RedisError` as its reply. Rethrows `Rejection`. */
export const orErrorReply = (run: () => Reply): Reply => {
  try {
    return run()
  } catch (error) {
    if (error instanceof RedisError && !(error instanceof Rejection)) return error
    throw error
  }
}
