/**
 * Commands that this port does not have. Most of them are for data, which Holdfast does not keep.
 */
import { RedisError } from "./Reply.ts"

/** Some clients go on without a command only if they find the first words. */
export class NotOffered extends RedisError {
  constructor(command: string) {
    const sentence = `ERR unknown command '${command.slice(0, 64)}': Holdfast keeps locks and is no cache.`
    super(`${sentence} ${instead.get(command.toUpperCase()) ?? ""}`.trimEnd())
  }
}

/** What people look for who type these. */
const instead: ReadonlyMap<string, string> = new Map([
  ...["KEYS", "SCAN", "DBSIZE", "CLIENT LIST"].map((name) => [name, "To see all locks: holdfast locks"] as const),
  ...["MONITOR", "SUBSCRIBE", "PSUBSCRIBE"].map((name) => [name, "To hear of locks: holdfast watch"] as const),
  ...["EXPIREAT", "PEXPIREAT"].map((name) => [name, "To say how long a lock lasts: EXPIRE NAME SECONDS"] as const),
  ...["FLUSHALL", "FLUSHDB"].map((name) => [name, "To take a lock back: holdfast free NAME"] as const)
])

/** The command that is refused so, also within a script; undefined if the refusal is another one. */
export const notOfferedIn = ({ message }: RedisError): string | undefined =>
  /^ERR unknown command '([^']*)'/.exec(message)?.[1]?.toUpperCase()

export const wrongArity = (command: string): RedisError =>
  new RedisError(`ERR wrong number of arguments for '${command.toLowerCase()}' command`)

export const isArity = (arity: number, words: number): boolean => arity < 0 ? words >= -arity : words === arity
