/**
 * The errors of the Redis port. A plain `RedisError` is one that Redis would return too. A `Rejection` is Holdfast's
 * own: the node counts and logs it, and it discards the whole script or transaction in which it occurs.
 */
import { RedisError, type Reply } from "./Reply.ts"

/**
 * Clients act on the code. phpredis, which Laravel uses, returns `false` for `ERR`, and callers read that as "the lock
 * is held". An acquire that fails for another reason therefore uses a code for which every client raises an error.
 */
type Code = "ERR" | "REJECTED" | "UNCERTAIN" | "TRYAGAIN" | "CLUSTERDOWN" | "NOAUTH" | "NOPERM" | "WRONGPASS"

export class Rejection extends RedisError {
  /** A short, fixed name for the cause, for the log. */
  readonly reason: string
  /** The message as text instead of bytes. */
  readonly text: string

  constructor(code: Code, reason: string, sentence: string) {
    const text = `${code} ${sentence}`
    super(Buffer.from(text).toString("latin1"))
    this.reason = reason
    this.text = text
  }
}

/** Client bytes, made safe to quote in a message. */
export const printable = (bytes: string): string => bytes.slice(0, 64).replaceAll(/[^ -~]/g, "?")

/** Clients detect optional commands by the words `ERR unknown command`. */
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

/** An option, a library function or a use of a command that Redis has and Holdfast does not. */
export const unsupported = (what: string, hint = ""): Rejection =>
  new Rejection("ERR", "unsupported", `Holdfast does not support ${what}. ${hint}`.trimEnd())

export const overLimit = (limit: string): Rejection => new Rejection("ERR", "limit", `Holdfast allows ${limit}.`)

export const syntaxError = new RedisError("ERR syntax error")

const notAnInteger = new RedisError("ERR value is not an integer or out of range")

export const wrongArity = (command: string): RedisError =>
  new RedisError(`ERR wrong number of arguments for '${command.toLowerCase()}' command`)

/** `arity` counts the command's name, as in Redis. A negative arity is a minimum. */
export const checkArity = (command: string, arity: number, wordCount: number): void => {
  if (arity < 0 ? wordCount < -arity : wordCount !== arity) throw wrongArity(command)
}

/** Parses a 64-bit integer as strictly as Redis does. Above 2^53 the result is rounded. */
export const parseInteger = (text: string | undefined): number => {
  if (text === undefined || !/^(0|-?[1-9]\d{0,18})$/.test(text)) throw notAnInteger
  if (text.length >= 19 && BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) throw notAnInteger
  return Number(text)
}

/** Returns an error of Redis as the reply, as transactions and scripts need it. A `Rejection` is still thrown. */
export const orErrorReply = (run: () => Reply): Reply => {
  try {
    return run()
  } catch (error) {
    if (error instanceof RedisError && !(error instanceof Rejection)) return error
    throw error
  }
}
