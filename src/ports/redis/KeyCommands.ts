/**
 * The Redis commands that read and change locks. Scripts call the same implementations. As in Redis, arguments are
 * validated before any key is accessed.
 */
import { parseInteger, printable, Rejection, syntaxError, unsupported, wrongArity } from "./Errors.ts"
import { ok, RedisError, type Reply, Status } from "./Reply.ts"
import type { CommandArgs } from "./Resp.ts"
import type { Keyspace } from "./TransactionView.ts"

export interface KeyCommand {
  /** The argument count including the command name, as in `COMMAND INFO`. A negative value is a minimum. */
  readonly arity: number
  /** The argument positions of the first and last key, and the step between keys. -1 means the last argument. */
  readonly keys: readonly [first: number, last: number, step?: number]
  readonly isReadOnly?: true
  /** Whether the command overwrites keys without a condition, as a cache client does. */
  readonly isUnconditional?: (args: CommandArgs) => boolean
  readonly run: (keys: Keyspace, args: CommandArgs) => Reply
}

export const keysOf = ({ keys: [first, last, step = 1] }: KeyCommand, args: CommandArgs): CommandArgs =>
  args.slice(first - 1, last < 0 ? undefined : last).filter((_, at) => at % step === 0)

/** Creates the error for an unconditional write outside a script or a transaction that watches the written keys. */
export const unconditionalWrite = (command: string): Rejection =>
  new Rejection(
    "ERR",
    "unsupported",
    `${command === "SET" ? "SET without NX, XX or IFEQ" : command} needs a script or WATCH: Holdfast stores locks, ` +
      "not data. To acquire a lock: SET NAME VALUE NX PX 30000"
  )

const invalidExpireTime = new RedisError("ERR invalid expire time")

/** Parses an expiry time into milliseconds. As in Redis, the value plus the current Unix time must fit in 64 bits. */
const parseMillis = (text: string | undefined, unitMs: number): number => {
  const millis = parseInteger(text) * unitMs
  if (millis >= 2 ** 63 - 2 ** 41 || millis < -(2 ** 63)) throw invalidExpireTime
  return millis
}

const parseTtl = (text: string | undefined, unitMs: number): number => {
  const millis = parseMillis(text, unitMs)
  if (millis <= 0) throw invalidExpireTime
  return millis
}

/** A command's options. Options in one group are mutually exclusive. If an option is repeated, the last value wins. */
type OptionGroups = Readonly<Record<string, readonly [group: "condition" | "expiry" | "get", hasArgument?: true]>>

type Options = Partial<Record<"condition" | "expiry" | "get", { readonly name: string; readonly argument?: string }>>

const expiryOptions: OptionGroups = { EX: ["expiry", true], PX: ["expiry", true] }
const getExOptions: OptionGroups = { ...expiryOptions, PERSIST: ["expiry"] }
const setOptions: OptionGroups = {
  ...expiryOptions,
  KEEPTTL: ["expiry"],
  NX: ["condition"],
  XX: ["condition"],
  IFEQ: ["condition", true],
  GET: ["get"]
}

const checkSupported = (option: string): void => {
  if (option === "EXAT" || option === "PXAT") {
    throw unsupported(`${option}, which depends on synchronized clocks`, "Use EX or PX.")
  }
  if (option === "IFNE" || option === "IFDEQ" || option === "IFDNE") throw unsupported(option, "Use IFEQ.")
}

const parseOptions = (groups: OptionGroups, words: CommandArgs): Options => {
  const options: Options = {}
  const rest = words.values()
  for (const word of rest) {
    const name = word.toUpperCase()
    checkSupported(name)
    const [group, hasArgument] = Object.hasOwn(groups, name) ? groups[name]! : []
    // Redis documents these options as exclusive, but accepts them in this order.
    if (options.condition?.name === "IFEQ" && (name === "NX" || name === "XX")) throw unsupported(`IFEQ with ${name}`)
    if (group === undefined || (options[group]?.name ?? name) !== name) throw syntaxError
    const argument = hasArgument ? rest.next().value : ""
    if (argument === undefined) throw syntaxError
    options[group] = { name, argument }
  }
  return options
}

const ttlOf = ({ argument, name }: NonNullable<Options["expiry"]>): number =>
  parseTtl(argument, name === "EX" ? 1_000 : 1)

const set: KeyCommand["run"] = (keys, [key = "", value = "", ...words]) => {
  const { condition, expiry, get } = parseOptions(setOptions, words)
  const ttlMs = expiry === undefined ? null : expiry.name === "KEEPTTL" ? undefined : ttlOf(expiry)
  const [{ view }, name] = [keys, keys.lock(key)]
  const previous = get === undefined ? null : view.value(name)
  const isMet = condition === undefined || (condition.name === "NX" && !view.has(name)) ||
    (condition.name === "XX" && view.value(name) !== null) ||
    (condition.name === "IFEQ" && view.value(name) === condition.argument)
  if (isMet) view.set(name, value, ttlMs)
  if (get !== undefined) return previous
  return isMet ? ok : null
}

const hasCondition = (args: CommandArgs): boolean => args.slice(2).some((word) => /^(NX|XX|IF[A-Z]{2,3})$/i.test(word))

const setWithTtl = (unitMs: number): KeyCommand => ({
  arity: 4,
  keys: [1, 1],
  isUnconditional: () => true,
  run: (keys, [key = "", time, value = ""]) => {
    const ttlMs = parseTtl(time, unitMs)
    keys.view.set(keys.lock(key), value, ttlMs)
    return ok
  }
})

/** Sets several keys. Returns false and sets nothing if `onlyIfFree` is true and any of the keys exists. */
const setAll = (command: string, keys: Keyspace, args: CommandArgs, onlyIfFree: boolean): boolean => {
  if (args.length % 2 !== 0) throw wrongArity(command)
  const names = args.filter((_, at) => at % 2 === 0).map((key) => keys.lock(key))
  if (onlyIfFree && names.some((name) => keys.view.has(name))) return false
  names.forEach((name, at) => keys.view.set(name, args[2 * at + 1]!, null))
  return true
}

const remove: KeyCommand = {
  arity: -2,
  keys: [1, -1],
  run: (keys, args) => args.filter((key) => keys.view.delete(keys.lock(key))).length
}

const removeIfEqual = (keys: Keyspace, key: string, expected: string | undefined): Reply => {
  const name = keys.lock(key)
  return Number(keys.view.value(name) === expected && keys.view.delete(name))
}

const delEx: KeyCommand["run"] = (keys, args) => {
  const [key = "", condition, expected] = args
  if (condition === undefined) return remove.run(keys, args)
  if (args.length !== 3) throw wrongArity("DELEX")
  checkSupported(condition.toUpperCase())
  if (condition.toUpperCase() === "IFEQ") return removeIfEqual(keys, key, expected)
  // Redis checks whether the key exists before it validates the condition.
  if (keys.view.has(keys.lock(key))) throw syntaxError
  return 0
}

/** The conditions of `EXPIRE`, as predicates on the current and new TTL. The TTL is Infinity for no expiry. */
const expireConditions: ReadonlyMap<string, (current: number, next: number) => boolean> = new Map([
  ["NX", (current: number) => current === Infinity],
  ["XX", (current: number) => current < Infinity],
  ["GT", (current: number, next: number) => next > current],
  ["LT", (current: number, next: number) => next < current]
])

const expire = (unitMs: number): KeyCommand => ({
  arity: -3,
  keys: [1, 1],
  run: (keys, [key = "", time, ...words]) => {
    const flags = new Set(words.map((word) => word.toUpperCase()))
    const unknown = [...flags].find((flag) => !expireConditions.has(flag))
    if (unknown !== undefined) throw new RedisError(`ERR Unsupported option ${printable(unknown)}`)
    if ((flags.has("NX") && flags.size > 1) || (flags.has("GT") && flags.has("LT"))) {
      throw new RedisError("ERR NX and XX, GT or LT options at the same time are not compatible")
    }
    const ttlMs = parseMillis(time, unitMs)
    const [{ view }, name] = [keys, keys.lock(key)]
    if (!view.has(name) || ![...flags].every((flag) => expireConditions.get(flag)!(view.ttl(name)!, ttlMs))) return 0
    if (ttlMs > 0) view.setTtl(name, ttlMs)
    else view.delete(name)
    return 1
  }
})

const getEx: KeyCommand["run"] = (keys, [key = "", ...words]) => {
  const { expiry } = parseOptions(getExOptions, words)
  const name = keys.lock(key)
  const value = keys.view.value(name)
  if (value !== null && expiry !== undefined) keys.view.setTtl(name, expiry.name === "PERSIST" ? null : ttlOf(expiry))
  return value
}

const getRange: KeyCommand["run"] = (keys, [key = "", from, to]) => {
  const [start, end] = [parseInteger(from), parseInteger(to)]
  const value = keys.value(key) ?? ""
  if (start < 0 && end < 0 && start > end) return ""
  const position = (index: number) => Math.max(0, index < 0 ? value.length + index : index)
  return value.slice(position(start), position(end) + 1)
}

const readsOne = (read: (keys: Keyspace, key: string) => Reply): KeyCommand => ({
  arity: 2,
  keys: [1, 1],
  isReadOnly: true,
  run: (keys, [key = ""]) => read(keys, key)
})

const timeToLive = (unitMs: number): KeyCommand =>
  readsOne((keys, key) => {
    const ttlMs = keys.view.ttl(keys.lock(key))
    if (ttlMs === null) return -2
    return ttlMs === Infinity ? -1 : Math.round(ttlMs / unitMs)
  })

const getDel: KeyCommand["run"] = (keys, [key = ""]) => {
  const name = keys.lock(key)
  const value = keys.view.value(name)
  keys.view.delete(name)
  return value
}

const persist: KeyCommand["run"] = (keys, [key = ""]) => {
  const name = keys.lock(key)
  if ((keys.view.ttl(name) ?? Infinity) === Infinity) return 0
  keys.view.setTtl(name, null)
  return 1
}

export const keyCommands: ReadonlyMap<string, KeyCommand> = new Map(Object.entries<KeyCommand>({
  GET: readsOne((keys, key) => keys.value(key)),
  GETRANGE: { arity: 4, keys: [1, 1], isReadOnly: true, run: getRange },
  MGET: { arity: -2, keys: [1, -1], isReadOnly: true, run: (keys, args) => args.map((key) => keys.value(key)) },
  EXISTS: {
    arity: -2,
    keys: [1, -1],
    isReadOnly: true,
    run: (keys, args) => args.filter((key) => keys.has(key)).length
  },
  TTL: timeToLive(1_000),
  PTTL: timeToLive(1),
  TYPE: readsOne((keys, key) => new Status(keys.has(key) ? "string" : "none")),
  SET: { arity: -3, keys: [1, 1], isUnconditional: (args) => !hasCondition(args), run: set },
  SETNX: { arity: 3, keys: [1, 1], run: (keys, args) => Number(setAll("SETNX", keys, args, true)) },
  MSETNX: { arity: -3, keys: [1, -1, 2], run: (keys, args) => Number(setAll("MSETNX", keys, args, true)) },
  MSET: {
    arity: -3,
    keys: [1, -1, 2],
    isUnconditional: () => true,
    run: (keys, args) => {
      setAll("MSET", keys, args, false)
      return ok
    }
  },
  SETEX: setWithTtl(1_000),
  PSETEX: setWithTtl(1),
  DEL: remove,
  UNLINK: remove,
  GETDEL: { arity: 2, keys: [1, 1], run: getDel },
  DELIFEQ: { arity: 3, keys: [1, 1], run: (keys, [key = "", expected]) => removeIfEqual(keys, key, expected) },
  DELEX: { arity: -2, keys: [1, 1], run: delEx },
  EXPIRE: expire(1_000),
  PEXPIRE: expire(1),
  GETEX: { arity: -2, keys: [1, 1], run: getEx },
  PERSIST: { arity: 2, keys: [1, 1], run: persist }
}))
