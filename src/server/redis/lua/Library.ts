/**
 * The functions that scripts can call: those of Lua that lock scripts use, and `redis`.
 */
import { hash } from "node:crypto"
import { costOf, type Run } from "./Expressions.ts"
import {
  type Callable,
  isTrue,
  numberIn,
  ScriptError,
  Table,
  textOf,
  textOfNumber,
  typeOf,
  type Value,
  type Values
} from "./Values.ts"

/** Does one command, or throws a `ScriptError`. */
export type Call = (command: ReadonlyArray<string>) => Value

type Functions = Readonly<Record<string, Callable>>

const numberAt = (args: Values, at: number, fallback?: number): number => {
  const number = numberIn(args[at]) ?? (args[at] === undefined ? fallback : undefined)
  if (number === undefined) throw new ScriptError(`bad argument #${at + 1}: number expected, got ${typeOf(args[at])}`)
  return number
}

const textAt = (args: Values, at: number): string => {
  const value = args[at]
  if (typeof value === "string" || typeof value === "number") return textOf(value)
  throw new ScriptError(`bad argument #${at + 1}: string expected, got ${typeOf(value)}`)
}

const tableAt = (args: Values, at: number): Table => {
  const value = args[at]
  if (value instanceof Table) return value
  throw new ScriptError(`bad argument #${at + 1}: table expected, got ${typeOf(value)}`)
}

const next: Callable = (args) => {
  const { entries } = tableAt(args, 0)
  const [, key] = args
  const at = key === undefined ? 0 : entries.findIndex(([known]) => known === key) + 1
  return entries[at] ?? []
}

const nextInList: Callable = (args) => {
  const place = numberAt(args, 1) + 1
  const value = tableAt(args, 0).get(place)
  return value === undefined ? [] : [place, value]
}

/** The places of a list from the argument at `at` to the one behind it: all, if a script does not say. */
const partOf = (args: Values, at: number): Values => {
  const { length, list } = tableAt(args, 0)
  return list.slice(numberAt(args, at, 1) - 1, numberAt(args, at + 1, length))
}

const basics = (run: Run): Functions => ({
  assert: (args) => {
    if (!isTrue(args[0])) throw new ScriptError(args[1] ?? "assertion failed!")
    return args
  },
  error: ([value]) => {
    throw new ScriptError(value)
  },
  ipairs: (args) => [nextInList, tableAt(args, 0), 0],
  next: (args) => {
    run.spend(tableAt(args, 0).entries.length)
    return next(args)
  },
  pairs: (args) => {
    const entries = tableAt(args, 0).entries.values()
    run.spend(tableAt(args, 0).entries.length)
    return [() => entries.next().value ?? []]
  },
  pcall: ([called, ...args]) => {
    try {
      if (typeof called !== "function") throw new ScriptError(`attempt to call a ${typeOf(called)} value`)
      return [true, ...called(args)]
    } catch (error) {
      if (error instanceof ScriptError) return [false, error.value]
      throw error
    }
  },
  select: ([which, ...args]) => {
    if (which === "#") return [args.length]
    const from = numberAt([which], 0)
    return args.slice(from < 0 ? from : from - 1)
  },
  tonumber: (args) => [numberIn(args[0], numberAt(args, 1, 10))],
  tostring: ([value]) => [textOf(value)],
  type: ([value]) => [typeOf(value)],
  unpack: (args) => {
    const list = partOf(args, 1)
    run.spend(list.length)
    return list
  }
})

/** From 1 on, and negative from the end. */
const slice = (text: string, from: number, to: number): string => {
  const start = from < 0 ? Math.max(text.length + from, 0) : Math.max(from - 1, 0)
  return text.slice(start, to < 0 ? Math.max(text.length + to + 1, 0) : to)
}

const texts = (run: Run): Functions => ({
  format: (args) => {
    let at = 0
    const text = textAt(args, 0).replaceAll(/%(.)/g, (_, kind: string) => {
      if (kind === "%") return "%"
      at += 1
      if (kind === "s") return textOf(args[at])
      if (kind === "d") return textOfNumber(Math.trunc(numberAt(args, at)))
      throw new ScriptError(`string.format knows %s and %d here, and not %${kind}`)
    })
    run.spend(costOf(text))
    return [text]
  },
  len: (args) => [textAt(args, 0).length],
  lower: (args) => [textAt(args, 0).replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())],
  sub: (args) => [slice(textAt(args, 0), numberAt(args, 1), numberAt(args, 2, -1))],
  upper: (args) => [textAt(args, 0).replaceAll(/[a-z]+/g, (letters) => letters.toUpperCase())]
})

const tables = (run: Run): Functions => ({
  concat: (args) => {
    const text = partOf(args, 2).map((value) => textAt([value], 0)).join(args[1] === undefined ? "" : textAt(args, 1))
    run.spend(costOf(text))
    return [text]
  },
  insert: (args) => {
    const table = tableAt(args, 0)
    if (args.length > 2) throw new ScriptError("table.insert only adds to the end here")
    table.set(table.length + 1, args[1])
    return []
  },
  getn: (args) => [tableAt(args, 0).length]
})

const numbers: Functions = {
  abs: (args) => [Math.abs(numberAt(args, 0))],
  ceil: (args) => [Math.ceil(numberAt(args, 0))],
  floor: (args) => [Math.floor(numberAt(args, 0))],
  max: (args) => [Math.max(...args.map((_, at) => numberAt(args, at)))],
  min: (args) => [Math.min(...args.map((_, at) => numberAt(args, at)))]
}

const replyWith = (field: string, text: string): Values => {
  const reply = new Table()
  reply.set(field, text)
  return [reply]
}

const redis = (call: Call): Functions => {
  const commandOf = (args: Values): ReadonlyArray<string> =>
    args.map((arg) => {
      if (typeof arg === "string") return arg
      if (typeof arg === "number") return String(arg)
      throw new ScriptError("Lua redis lib command arguments must be strings or integers")
    })
  return {
    call: (args) => [call(commandOf(args))],
    pcall: (args) => {
      try {
        return [call(commandOf(args))]
      } catch (error) {
        if (!(error instanceof ScriptError)) throw error
        return error.value instanceof Table ? [error.value] : replyWith("err", textOf(error.value))
      }
    },
    error_reply: (args) => replyWith("err", textAt(args, 0)),
    status_reply: (args) => replyWith("ok", textAt(args, 0)),
    sha1hex: (args) => [hash("sha1", textAt(args, 0), "hex")],
    log: () => [],
    replicate_commands: () => [true],
    setresp: () => []
  }
}

const tableOf = (functions: Functions): Table => {
  const table = new Table()
  for (const [name, value] of Object.entries(functions)) table.set(name, value)
  return table
}

export const libraryOf = (run: Run, call: Call): ReadonlyMap<string, Value> => {
  const own = tableOf(redis(call))
  ;["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"].forEach((name, level) => own.set(name, level))
  const tableFunctions = tableOf(tables(run))
  const basic = basics(run)
  tableFunctions.set("unpack", basic["unpack"])
  return new Map<string, Value>([
    ...Object.entries(basic),
    ["redis", own],
    ["string", tableOf(texts(run))],
    ["table", tableFunctions],
    ["math", tableOf(numbers)]
  ])
}
