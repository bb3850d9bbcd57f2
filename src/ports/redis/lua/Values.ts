/**
 * Lua values, and their conversions as Lua 5.1 defines them.
 */
import type { CpuBudget } from "../CpuBudget.ts"
import type { Protocol } from "../Resp.ts"

export type Value = undefined | boolean | number | string | Table | LuaFunction
export type Values = ReadonlyArray<Value>
export type LuaFunction = (args: Values, runtime: Runtime) => Values

/** The state of one execution of a script. */
export interface Runtime {
  readonly budget: CpuBudget
  readonly global: (name: string) => Value
  /** Runs a Redis command. An error is returned as a table with the field `err`. */
  readonly redisCall: (words: ReadonlyArray<string>) => Value
  /** The number of function calls in progress. */
  depth: number
  /** The version that `redis.setresp` selected, which determines how nulls and booleans are converted. */
  protocol: Protocol
}

/** An error that a script can catch with `pcall`. Like `RedisError`, it has no stack trace. */
export class ScriptError {
  readonly value: Value

  constructor(value: Value) {
    this.value = value
  }
}

export class Table {
  /** Whether writes are forbidden. Library tables are read-only, because all scripts share them. */
  isReadOnly = false
  readonly #fields = new Map<Value, Value>()
  /** A cached lower bound for the table's length: the keys from 1 to this number are all present. */
  #knownLength = 0

  static of(values: Values): Table {
    const table = new Table()
    values.forEach((value, at) => table.set(at + 1, value))
    return table
  }

  static withFields(fields: Readonly<Record<string, Value>>): Table {
    const table = new Table()
    for (const [name, value] of Object.entries(fields)) table.set(name, value)
    return table
  }

  get size(): number {
    return this.#fields.size
  }

  get(key: Value): Value {
    return this.#fields.get(key)
  }

  set(key: Value, value: Value): void {
    if (this.isReadOnly) throw new ScriptError("Attempt to modify a readonly table")
    if (key === undefined) throw new ScriptError("table index is nil")
    if (Number.isNaN(key)) throw new ScriptError("table index is NaN")
    if (value !== undefined) return void this.#fields.set(key, value)
    this.#fields.delete(key)
    if (typeof key === "number" && Number.isInteger(key) && key >= 1 && key <= this.#knownLength) {
      this.#knownLength = key - 1
    }
  }

  /** Returns the number of values before the first nil. For a table with gaps, real Lua may stop at any gap. */
  length(budget: CpuBudget): number {
    while (this.#fields.has(this.#knownLength + 1)) {
      budget.spend(0.25)
      this.#knownLength += 1
    }
    return this.#knownLength
  }

  entries(): IterableIterator<[Value, Value]> {
    return this.#fields.entries()
  }
}

export const isTruthy = (value: Value): boolean => value !== undefined && value !== false

export const typeOf = (value: Value): string => {
  if (value === undefined) return "nil"
  return value instanceof Table ? "table" : typeof value
}

// Each pattern matches in only one way, so that a failed match takes linear time.
const decimal = /^[\t-\r ]*([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)[\t-\r ]*$/i
const hexadecimal = /^[\t-\r ]*([+-]?)(0x[\da-f]+)[\t-\r ]*$/i
const nonFinite = /^[\t-\r ]*([+-]?)(inf|infinity|nan)[\t-\r ]*$/i

/** Converts a value to a number like C's `strtod`, but without hexadecimal fractions. Returns undefined on failure. */
export const toNumber = (value: Value): number | undefined => {
  if (typeof value !== "string") return typeof value === "number" ? value : undefined
  const digits = decimal.exec(value)?.[1]
  if (digits !== undefined) return Number(digits)
  const [, sign, word] = hexadecimal.exec(value) ?? nonFinite.exec(value) ?? []
  if (word === undefined) return undefined
  return (sign === "-" ? -1 : 1) * (/^i/i.test(word) ? Infinity : Number(word))
}

/** Formats a number like C's `%.14g`. */
const formatNumber = (value: number): string => {
  if (Object.is(value, -0)) return "-0"
  if (Number.isInteger(value) && Math.abs(value) < 1e14) return String(value)
  if (Number.isNaN(value)) return "nan"
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf"
  const rounded = roundHalfToEven(value)
  const [mantissa = "", exponent = ""] = rounded.toExponential().split("e")
  if (Number(exponent) >= -4 && Number(exponent) < 14) return String(rounded)
  return `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, "0")}`
}

/** Rounds to 14 significant digits, with ties to even as in C. `toPrecision` alone would round ties away from zero. */
const roundHalfToEven = (value: number): number => {
  const [, kept, exponent] = /^(-?\d\.\d{12}[02468])50+(e.*)$/.exec(value.toExponential(20)) ?? []
  return Number(kept === undefined ? value.toPrecision(14) : kept + exponent)
}

export const toText = (value: Value): string => {
  if (typeof value === "string") return value
  if (typeof value === "number") return formatNumber(value)
  return typeof value === "boolean" ? String(value) : typeOf(value)
}

/** Truncates a number like C's cast to `long long` on x86-64, where an out-of-range value becomes the minimum. */
export const toInteger = (value: number): number => Math.abs(value) < 2 ** 63 ? Math.trunc(value) + 0 : -(2 ** 63)
