/**
 * A script of a client: read once, and run as often as it is called. A run ends after so many steps, so that no script
 * can keep others waiting.
 */
import { Pairs, RedisError, type Reply, Status } from "../Reply.ts"
import type { Block, Run } from "./Expressions.ts"
import { libraryOf } from "./Library.ts"
import { parse } from "./Parser.ts"
import { ScriptError, Table, textOf, type Value } from "./Values.ts"

/** Lock scripts take some ten steps for each key. */
const stepsMax = 20_000

/** How many calls may be under way inside each other. */
const callsMax = 100

export interface Given {
  readonly keys: ReadonlyArray<string>
  readonly args: ReadonlyArray<string>
  /** Does one command, or throws a `RedisError`. */
  readonly call: (command: ReadonlyArray<string>) => Reply
}

export class Script {
  readonly #body: Block

  /** Throws a `RedisError` if the text is no Lua. */
  constructor(source: string) {
    this.#body = orRedisError("Error compiling script", () => parse(source))
  }

  run({ args, call, keys }: Given): Reply {
    return orRedisError("Error running script", () => {
      const globals = new Map<string, Value>([["KEYS", Table.of(keys)], ["ARGV", Table.of(args)]])
      const run = new Steps(globals)
      for (const [name, value] of libraryOf(run, (command) => valueOf(called(call, command)))) globals.set(name, value)
      return replyOf(run, this.#body({ value: undefined, outer: null, run })?.values?.[0])
    })
  }
}

class Steps implements Run {
  readonly globals: ReadonlyMap<string, Value>
  #left = stepsMax
  #calls = 0

  constructor(globals: ReadonlyMap<string, Value>) {
    this.globals = globals
  }

  spend(steps: number): void {
    this.#left -= steps
    // A script cannot catch this.
    if (this.#left < 0) throw new RedisError(`ERR This script does too much: more than ${stepsMax} steps.`)
  }

  inside<A>(call: () => A): A {
    if (this.#calls === callsMax) throw new RedisError("ERR The functions of this script call each other too deeply.")
    this.#calls += 1
    try {
      return call()
    } finally {
      this.#calls -= 1
    }
  }
}

const orRedisError = <A>(what: string, attempt: () => A): A => {
  try {
    return attempt()
  } catch (error) {
    if (!(error instanceof ScriptError)) throw error
    const raised = error.value instanceof Table ? error.value.get("err") : undefined
    throw new RedisError(raised === undefined ? `ERR ${what}: ${textOf(error.value)}` : textOf(raised))
  }
}

const called = (call: Given["call"], command: ReadonlyArray<string>): Reply => {
  try {
    return call(command)
  } catch (error) {
    if (!(error instanceof RedisError)) throw error
    throw new ScriptError(valueOf(error))
  }
}

const withField = (field: string, text: string): Table => {
  const table = new Table()
  table.set(field, text)
  return table
}

/** Scripts know a missing value as false. */
const valueOf = (reply: Reply): Value => {
  if (reply === null) return false
  if (reply instanceof Status) return withField("ok", reply.text)
  if (reply instanceof RedisError) return withField("err", reply.message)
  if (reply instanceof Pairs) return Table.of(reply.pairs.flat().map(valueOf))
  return typeof reply === "object" ? Table.of(reply.map(valueOf)) : reply
}

/** Tables may contain each other, so this counts as work too. */
const replyOf = (run: Run, value: Value): Reply => {
  run.spend(1)
  if (typeof value === "number") return Math.trunc(value)
  if (typeof value === "string") return value
  if (value === true) return 1
  if (!(value instanceof Table)) return null
  const [error, status] = [value.get("err"), value.get("ok")]
  if (typeof error === "string") return new RedisError(/^[A-Z]+ /.test(error) ? error : `ERR ${error}`)
  return typeof status === "string" ? new Status(status) : run.inside(() => value.list.map((one) => replyOf(run, one)))
}
