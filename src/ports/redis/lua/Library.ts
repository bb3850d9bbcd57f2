/**
 * The globals of a script: the parts of Lua's standard library that lock scripts use, and `redis`.
 *
 * `invoke` charges the CPU budget for the size of the arguments. A function that does more work must charge it first.
 */
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import { stepsFor } from "../CpuBudget.ts"
import { unsupported } from "../Errors.ts"
import { formatSteps, invoke } from "./Expressions.ts"
import {
  isTruthy,
  type LuaFunction,
  type Runtime,
  ScriptError,
  Table,
  toInteger,
  toNumber,
  toText,
  typeOf,
  type Value,
  type Values
} from "./Values.ts"

type Functions = Readonly<Record<string, LuaFunction>>

const badArgument = (at: number, problem: string) => new ScriptError(`bad argument #${at + 1} (${problem})`)

const anyAt = (args: Values, at: number): Value => {
  if (at >= args.length) throw badArgument(at, "value expected")
  return args[at]
}

const numberAt = (args: Values, at: number): number => {
  const number = toNumber(args[at])
  if (number === undefined) throw badArgument(at, `number expected, got ${typeOf(args[at])}`)
  return number
}

const integerAt = (args: Values, at: number, fallback?: number): number =>
  args[at] === undefined && fallback !== undefined ? fallback : toInteger(numberAt(args, at))

/** Reads an index argument. Lua converts an index to a C `int`, so large values wrap around. */
const indexAt = (args: Values, at: number, fallback?: number): number => integerAt(args, at, fallback) | 0

const textAt = (args: Values, at: number): string => {
  const value = args[at]
  if (typeof value === "string" || typeof value === "number") return toText(value)
  throw badArgument(at, `string expected, got ${typeOf(value)}`)
}

const tableAt = (args: Values, at: number): Table => {
  const value = args[at]
  if (value instanceof Table) return value
  throw badArgument(at, `table expected, got ${typeOf(value)}`)
}

/** Returns a slice of the table in the first argument. Arguments `at` and `at + 1` are the optional bounds. */
const rangeAt = (args: Values, at: number, { budget }: Runtime): Values => {
  const table = tableAt(args, 0)
  const from = indexAt(args, at, 1)
  const length = Math.max(0, indexAt(args, at + 1, table.length(budget)) - from + 1)
  budget.spend(length)
  return Array.from({ length }, (_, offset) => table.get(from + offset))
}

const next: LuaFunction = (args, { budget }) => {
  const [table, key] = [tableAt(args, 0), args[1]]
  budget.spend(table.size)
  const entries = [...table.entries()]
  const at = key === undefined ? -1 : entries.findIndex(([known]) => known === key)
  if (key !== undefined && at < 0) throw unsupported("next() with a key that is not in the table", "Use pairs().")
  return entries[at + 1] ?? [undefined]
}

const nextIndex: LuaFunction = (args) => {
  const index = indexAt(args, 1) + 1
  const value = tableAt(args, 0).get(index)
  return value === undefined ? [] : [index, value]
}

const parseInBase = (text: string, base: number): number | undefined => {
  if (base < 2 || base > 36) throw badArgument(1, "base out of range")
  const [, sign, digits] =
    (base === 16 ? /^[\t-\r ]*([+-]?)(?:0x)?(\w+)[\t-\r ]*$/i : /^[\t-\r ]*([+-]?)(\w+)[\t-\r ]*$/)
      .exec(text) ?? []
  if (digits === undefined || ![...digits].every((digit) => Number.parseInt(digit, 36) < base)) return undefined
  // C's `strtoul` saturates, and wraps negative numbers.
  const number = Math.min(Number.parseInt(digits, base), 2 ** 64)
  return sign === "-" && number > 0 && number < 2 ** 64 ? 2 ** 64 - number : number
}

/** The CPU cost, in steps, of throwing and catching an exception. */
const throwSteps = 50

const base: Functions = {
  assert: (args) => {
    if (isTruthy(anyAt(args, 0))) return args
    throw new ScriptError(args[1] === undefined ? "assertion failed!" : textAt(args, 1))
  },
  error: ([value]) => {
    throw new ScriptError(value)
  },
  ipairs: (args) => [nextIndex, tableAt(args, 0), 0],
  next,
  pairs: (args) => {
    const table = tableAt(args, 0)
    const entries = table.entries()
    return [() => entries.next().value ?? [undefined], table, undefined]
  },
  pcall: (args, runtime) => {
    const callee = anyAt(args, 0)
    try {
      return [true, ...invoke(runtime, callee, args.slice(1))]
    } catch (error) {
      if (!(error instanceof ScriptError)) throw error
      runtime.budget.spend(throwSteps)
      return [false, errorTextIn(error.value) ?? error.value]
    }
  },
  select: (args) => {
    if (typeof args[0] === "string" && args[0].startsWith("#")) return [args.length - 1]
    const index = indexAt(args, 0)
    if (index === 0 || index <= -args.length) throw badArgument(0, "index out of range")
    return args.slice(index)
  },
  tonumber: (args, { budget }) => {
    const radix = indexAt(args, 1, 10)
    if (radix === 10) return [toNumber(anyAt(args, 0))]
    const text = textAt(args, 0)
    budget.spend(text.length)
    return [parseInBase(text, radix)]
  },
  tostring: (args, { budget }) => {
    budget.spend(formatSteps)
    return [toText(anyAt(args, 0))]
  },
  type: (args) => [typeOf(anyAt(args, 0))],
  unpack: (args, runtime) => rangeAt(args, 1, runtime)
}

/** Returns the message if the value is an error reply, which scripts see as `{ err = message }`. */
export const errorTextIn = (value: Value): string | undefined => {
  const text = value instanceof Table ? value.get("err") : undefined
  return typeof text === "string" ? text : undefined
}

/** Builds `string.lower` or `string.upper`. As in C, only ASCII letters are converted. */
const changeCase = (first: number): LuaFunction => (args) => {
  const bytes = Buffer.from(textAt(args, 0), "latin1")
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! >= first && bytes[at]! < first + 26) bytes[at]! ^= 0x20
  return [bytes.toString("latin1")]
}

const string: Functions = {
  format: (args, { budget }) => {
    let at = 0
    return [
      textAt(args, 0).replaceAll(/%([^]?)/g, (specifier, kind: string) => {
        budget.spend(formatSteps)
        if (kind === "%") return "%"
        at += 1
        if (kind === "s") return textAt(args, at)
        if (kind === "d") return String(BigInt(integerAt(args, at)))
        throw unsupported(`${JSON.stringify(specifier)} in string.format`, "It supports %s, %d and %%.")
      })
    ]
  },
  len: (args) => [textAt(args, 0).length],
  lower: changeCase("A".charCodeAt(0)),
  sub: (args) => {
    const text = textAt(args, 0)
    const position = (index: number) => Math.max(0, index < 0 ? text.length + index + 1 : index)
    return [text.slice(Math.max(1, position(integerAt(args, 1))) - 1, position(integerAt(args, 2, -1)))]
  },
  upper: changeCase("a".charCodeAt(0))
}

const table: Functions = {
  concat: (args, runtime) => {
    const separator = args[1] === undefined ? "" : textAt(args, 1)
    const parts = rangeAt(args, 2, runtime).map((value) => {
      runtime.budget.spend((typeof value === "string" ? stepsFor(value) : formatSteps) + separator.length / 16)
      return textAt([value], 0)
    })
    return [parts.join(separator)]
  },
  getn: (args, { budget }) => [tableAt(args, 0).length(budget)],
  insert: (args, { budget }) => {
    const target = tableAt(args, 0)
    if (args.length === 3) throw unsupported("table.insert with a position")
    if (args.length !== 2) throw new ScriptError("wrong number of arguments to 'insert'")
    target.set(target.length(budget) + 1, args[1])
    return []
  },
  unpack: base["unpack"]!
}

/** Builds `math.max` or `math.min`. Unlike JavaScript, Lua keeps the earlier argument when comparing with NaN. */
const extreme = (isBetter: (candidate: number, best: number) => boolean): LuaFunction => (args) => [
  args.map((_, at) => numberAt(args, at))
    .reduce((best, candidate) => isBetter(candidate, best) ? candidate : best, numberAt(args, 0))
]

const math: Functions = {
  abs: (args) => [Math.abs(numberAt(args, 0))],
  ceil: (args) => [Math.ceil(numberAt(args, 0))],
  floor: (args) => [Math.floor(numberAt(args, 0))],
  max: extreme((candidate, best) => candidate > best),
  min: extreme((candidate, best) => candidate < best)
}

const errorReply = (err: string): Table => Table.withFields({ err })

/** The CPU cost of one Redis command in a script. It includes the exception that a failing command throws. */
const commandSteps = throwSteps

const redisPcall: LuaFunction = (args, { budget, redisCall }) => {
  budget.spend(commandSteps + 2 * args.length)
  if (args.length === 0) return [errorReply("ERR Please specify at least one argument for this redis lib call")]
  return args.every((arg) => typeof arg === "string" || typeof arg === "number")
    ? [redisCall(args.map(String))]
    : [errorReply("ERR Lua redis lib command arguments must be strings or integers")]
}

const replyFrom = (make: (text: string) => Table): LuaFunction => (args) => {
  const [text] = args
  return [
    args.length === 1 && typeof text === "string" ? make(text) : errorReply("ERR wrong number or type of arguments")
  ]
}

const redis: Functions = {
  call: (args, runtime) => {
    const result = redisPcall(args, runtime)
    if (errorTextIn(result[0]) !== undefined) throw new ScriptError(result[0])
    return result
  },
  pcall: redisPcall,
  error_reply: replyFrom((text) => errorReply(`${text.includes(" ") ? "" : "ERR "}${text.replace(/^-/, "")}`)),
  status_reply: replyFrom((ok) => Table.withFields({ ok })),
  sha1hex: (args, { budget }) => {
    if (args.length !== 1) throw new ScriptError("wrong number of arguments")
    budget.spend(commandSteps)
    const [value] = args
    const text = typeof value === "string" || typeof value === "number" ? toText(value) : ""
    return [hash("sha1", Buffer.from(text, "latin1"), "hex")]
  },
  log: () => [],
  replicate_commands: () => [true],
  setresp: (args, runtime) => {
    if (args.length !== 1) throw new ScriptError("redis.setresp() requires one argument.")
    const protocol = Math.trunc(toNumber(args[0]) ?? 0)
    if (protocol !== 2 && protocol !== 3) throw new ScriptError("RESP version must be 2 or 3.")
    runtime.protocol = protocol
    return []
  }
}

const library = (fields: Readonly<Record<string, Value>>): Table =>
  Object.assign(Table.withFields(fields), { isReadOnly: true })

/** Functions of Lua 5.1 that Holdfast lacks. If they were nil, `pcall(string.match, …)` would silently return false. */
const missing = (libraryName: string, names: string): Functions =>
  Object.fromEntries(
    names.split(" ").map((name) => [name, () => {
      throw unsupported(`the Lua function ${libraryName}.${name}`)
    }])
  )

const missingMath = "acos asin atan atan2 cos cosh deg exp fmod frexp ldexp log log10 mod modf pow rad random " +
  "randomseed sin sinh sqrt tan tanh"

const globals: ReadonlyMap<string, Value> = new Map<string, Value>([
  ...Object.entries(base),
  ["redis", library({ ...redis, LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 })],
  ["string", library({ ...string, ...missing("string", "byte char dump find gfind gmatch gsub match rep reverse") })],
  ["table", library({ ...table, ...missing("table", "foreach foreachi maxn remove setn sort") })],
  ["math", library({ ...math, ...missing("math", missingMath), huge: Infinity, pi: Math.PI })]
])

/** Globals of Redis or Valkey that Holdfast lacks. Using one aborts the script with an error that it cannot catch. */
const missingGlobals = new Set(
  ("_G _VERSION bit cjson cmsgpack collectgarbage coroutine gcinfo getmetatable load loadstring os rawequal rawget " +
    "rawset server setmetatable struct xpcall").split(" ")
)

export const libraryGlobal = (name: string): Value => {
  const value = globals.get(name)
  if (value !== undefined) return value
  if (missingGlobals.has(name)) throw unsupported(`${name} in scripts`)
  throw new ScriptError(`Script attempted to access nonexistent global variable '${name}'`)
}
