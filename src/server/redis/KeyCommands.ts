/**
 * The commands that work with locks, as functions of the keys. Scripts call the same ones.
 */
import type { Keyspace } from "./Keyspace.ts"
import { wrongArity } from "./Errors.ts"
import { ok, RedisError, type Reply, Status } from "./Reply.ts"

export interface KeyCommand {
  /** How many words the command has, with its name. If it is negative, there may be more. */
  readonly arity: number
  /**
   * The places of the first and the last key among the words, the last counted from the end if it is negative. With a
   * step of 2 each key has a value behind it.
   */
  readonly keys: readonly [first: number, last: number, step?: number]
  readonly isReadOnly?: true
  /** Without a condition it would be for a cache. Scripts make the condition themselves. */
  readonly onlyInScripts?: true
  readonly run: (keys: Keyspace, args: ReadonlyArray<string>, isInScript: boolean) => Reply
}

const wholeNumber = (text: string | undefined): number => {
  const number = Number(text)
  if (text === undefined || !/^-?\d+$/.test(text) || !Number.isSafeInteger(number)) {
    throw new RedisError("ERR value is not an integer or out of range")
  }
  return number
}

const lifetime = (text: string | undefined, unitMs: number): number => {
  const time = wholeNumber(text) * unitMs
  if (time <= 0) throw new RedisError("ERR invalid expire time")
  return time
}

const syntax = () => new RedisError("ERR syntax error")

const aboutClocks = (option: string) =>
  new RedisError(`ERR ${option} depends on two clocks that agree. Give the time from now on, in place of a moment.`)

interface SetOptions {
  condition: "NX" | "XX" | "IFEQ" | null
  match: string
  returnsOld: boolean
  /** `kept` is the time that is left. */
  ttlMs: number | "kept" | null
}

const setOptions = (words: ReadonlyArray<string>): SetOptions => {
  const options: SetOptions = { condition: null, match: "", returnsOld: false, ttlMs: null }
  const rest = words.values()
  for (const word of rest) {
    const option = word.toUpperCase()
    if (option === "PXAT" || option === "EXAT") throw aboutClocks(option)
    if (option === "GET") options.returnsOld = true
    else if ((option === "NX" || option === "XX" || option === "IFEQ") && options.condition === null) {
      options.condition = option
      if (option === "IFEQ") options.match = rest.next().value ?? ""
    } else if ((option === "PX" || option === "EX") && options.ttlMs === null) {
      options.ttlMs = lifetime(rest.next().value, option === "PX" ? 1 : 1_000)
    } else if (option === "KEEPTTL" && options.ttlMs === null) options.ttlMs = "kept"
    else throw syntax()
  }
  return options
}

const set: KeyCommand["run"] = (keys, [key = "", value = "", ...words], isInScript) => {
  const { condition, match, returnsOld, ttlMs } = setOptions(words)
  if (condition === null && !isInScript) {
    throw noCache("SET without NX, XX or IFEQ", " To take a lock: SET NAME VALUE NX PX 30000")
  }
  const isMet = condition === null || (condition === "NX" && !keys.has(key)) || (condition === "XX" && keys.has(key)) ||
    (condition === "IFEQ" && keys.value(key) === match)
  const old = returnsOld ? keys.value(key) : null
  if (isMet) keys.set(key, value, ttlMs === "kept" ? keys.get(key)?.expiresInMs ?? null : ttlMs)
  return returnsOld ? old : isMet ? ok : null
}

export const noCache = (what: string, instead = "") =>
  new RedisError(`ERR ${what} is not offered: Holdfast keeps locks and is no cache.${instead}`)

const setFor = (unitMs: number): KeyCommand => ({
  arity: 4,
  keys: [1, 1],
  onlyInScripts: true,
  run: (keys, [key = "", time, value = ""]) => {
    keys.set(key, value, lifetime(time, unitMs))
    return ok
  }
})

const delif = (keys: Keyspace, key: string, isMet: (value: string | null) => boolean): Reply =>
  isMet(keys.value(key)) ? Number(keys.delete(key)) : 0

const remove: KeyCommand = {
  arity: -2,
  keys: [1, -1],
  run: (keys, names) => names.filter((key) => keys.delete(key)).length
}

/** Takes all of them, or none. */
const setAllNew: KeyCommand["run"] = (keys, words) => {
  const names = words.filter((_, at) => at % 2 === 0)
  if (words.length % 2 !== 0) throw wrongArity("MSETNX")
  if (names.some((key) => keys.has(key))) return 0
  names.forEach((key, at) => keys.set(key, words[2 * at + 1] ?? "", null))
  return 1
}

/** How an expiry may depend on the present one, where no end is later than any. */
const expiryConditions: Readonly<Record<string, (now: number, next: number) => boolean>> = {
  NX: (now) => now === Infinity,
  XX: (now) => now < Infinity,
  GT: (now, next) => next > now,
  LT: (now, next) => next < now
}

const expireIn = (unitMs: number): KeyCommand => ({
  arity: -3,
  keys: [1, 1],
  run: (keys, [key = "", time, ...conditions]) => {
    const ttlMs = wholeNumber(time) * unitMs
    const entry = keys.get(key)
    if (entry === null) return 0
    for (const condition of conditions) {
      const holds = expiryConditions[condition.toUpperCase()]
      if (holds === undefined) throw syntax()
      if (!holds(entry.expiresInMs ?? Infinity, ttlMs)) return 0
    }
    if (ttlMs > 0) keys.set(key, entry.value, ttlMs)
    else keys.delete(key)
    return 1
  }
})

const timeLeftIn = (unitMs: number): KeyCommand => ({
  arity: 2,
  keys: [1, 1],
  isReadOnly: true,
  run: (keys, [key = ""]) => {
    const entry = keys.get(key)
    if (entry === null) return -2
    return entry.expiresInMs === null ? -1 : Math.round(entry.expiresInMs / unitMs)
  }
})

export const keyCommands: Readonly<Record<string, KeyCommand>> = {
  GET: { arity: 2, keys: [1, 1], isReadOnly: true, run: (keys, [key = ""]) => keys.value(key) },
  MGET: { arity: -2, keys: [1, -1], isReadOnly: true, run: (keys, names) => names.map((key) => keys.value(key)) },
  EXISTS: {
    arity: -2,
    keys: [1, -1],
    isReadOnly: true,
    run: (keys, names) => names.filter((key) => keys.has(key)).length
  },
  TTL: timeLeftIn(1_000),
  PTTL: timeLeftIn(1),
  TYPE: {
    arity: 2,
    keys: [1, 1],
    isReadOnly: true,
    run: (keys, [key = ""]) => new Status(keys.has(key) ? "string" : "none")
  },
  SET: { arity: -3, keys: [1, 1], run: set },
  SETNX: {
    arity: 3,
    keys: [1, 1],
    run: (keys, [key = "", value = ""]) => {
      if (keys.has(key)) return 0
      keys.set(key, value, null)
      return 1
    }
  },
  MSETNX: { arity: -3, keys: [1, -1, 2], run: setAllNew },
  SETEX: setFor(1_000),
  PSETEX: setFor(1),
  DEL: remove,
  UNLINK: remove,
  GETDEL: {
    arity: 2,
    keys: [1, 1],
    run: (keys, [key = ""]) => {
      const value = keys.value(key)
      keys.delete(key)
      return value
    }
  },
  DELIFEQ: { arity: 3, keys: [1, 1], run: (keys, [key = "", match]) => delif(keys, key, (value) => value === match) },
  DELEX: {
    arity: -2,
    keys: [1, 1],
    run: (keys, [key = "", condition, match]) => {
      if (condition === undefined) return delif(keys, key, () => true)
      if (condition.toUpperCase() !== "IFEQ" || match === undefined) throw syntax()
      return delif(keys, key, (value) => value === match)
    }
  },
  EXPIRE: expireIn(1_000),
  PEXPIRE: expireIn(1),
  PERSIST: {
    arity: 2,
    keys: [1, 1],
    run: (keys, [key = ""]) => {
      const entry = keys.get(key)
      if (entry === null || entry.expiresInMs === null) return 0
      keys.set(key, entry.value, null)
      return 1
    }
  }
}
