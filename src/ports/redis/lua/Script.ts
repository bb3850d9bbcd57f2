/**
 * A client's script, compiled once and run for each call. Converts between Redis replies and Lua values.
 */
import type { CpuBudget } from "../CpuBudget.ts"
import { unsupported } from "../Errors.ts"
import { MapReply, nullArray, RedisError, type Reply, Status } from "../Reply.ts"
import type { Protocol } from "../Resp.ts"
import { tooDeep } from "./Expressions.ts"
import { errorTextIn, libraryGlobal } from "./Library.ts"
import { parse } from "./Parser.ts"
import { type Runtime, ScriptError, Table, toInteger, toText, type Value } from "./Values.ts"

interface Invocation {
  readonly keys: ReadonlyArray<string>
  readonly args: ReadonlyArray<string>
  readonly budget: CpuBudget
  /** Runs a Redis command. The script can catch an error that is returned, but not an error that is thrown. */
  readonly call: (words: ReadonlyArray<string>) => Reply
}

export class Script {
  readonly #body: ReturnType<typeof parse>

  /** Compiles a script. Throws a `RedisError` if the source is invalid. */
  constructor(source: string) {
    if (source.startsWith("#!")) throw unsupported("a #! line in a script")
    try {
      this.#body = parse(source)
    } catch (error) {
      throw error instanceof ScriptError ? new RedisError(`ERR Error compiling script: ${toText(error.value)}`) : error
    }
  }

  /** Runs the script. Throws a `RedisError` if the script raises an error. */
  run({ args, budget, call, keys }: Invocation): Reply {
    budget.spend(keys.length + args.length)
    const [keyTable, argTable] = [Table.of(keys), Table.of(args)]
    const runtime: Runtime = {
      budget,
      depth: 0,
      protocol: 2,
      global: (name) => name === "KEYS" ? keyTable : name === "ARGV" ? argTable : libraryGlobal(name),
      redisCall: (words) => toValue(call(words), runtime.protocol)
    }
    try {
      return toReply(this.#body({ value: [], outer: null, runtime }), runtime, 0)
    } catch (error) {
      // Long operator chains inside deep calls can exhaust the JavaScript stack within the other limits.
      if (error instanceof RangeError && error.message.includes("call stack")) throw tooDeep
      if (!(error instanceof ScriptError)) throw error
      throw new RedisError(errorTextIn(error.value) ?? `ERR Error running script: ${toText(error.value)}`)
    }
  }
}

const toValue = (reply: Reply, protocol: Protocol): Value => {
  if (reply === null || reply === nullArray) return protocol === 3 ? undefined : false
  if (reply instanceof Status) return Table.withFields({ ok: reply.text })
  if (reply instanceof RedisError) return Table.withFields({ err: reply.message })
  if (reply instanceof MapReply) return toValue(reply.entries.flat(), protocol)
  return typeof reply === "object" ? Table.of(reply.map((item) => toValue(item, protocol))) : reply
}

const replyDepthMax = 100

/** The table fields that a script sets to return a RESP3 type. Holdfast does not support them. */
const typedFields = ["double", "map", "set", "big_number", "verbatim_string"]

/** Converts a Lua value to a reply. This is charged to the CPU budget, because shared tables can expand enormously. */
const toReply = (value: Value, runtime: Runtime, depth: number): Reply => {
  const { budget, protocol } = runtime
  budget.spend(1)
  if (typeof value === "number") return toInteger(value)
  if (typeof value === "string") return value
  if (typeof value === "boolean" && protocol === 3) return value
  if (!(value instanceof Table)) return value === true ? 1 : null
  const [error, status] = [errorTextIn(value), value.get("ok")]
  if (error !== undefined) return new RedisError(error)
  if (typeof status === "string") return new Status(status)
  const typed = typedFields.find((field) => value.get(field) !== undefined)
  if (typed !== undefined) throw unsupported(`the field '${typed}' in the reply of a script`)
  if (depth === replyDepthMax) throw tooDeep
  return Array.from({ length: value.length(budget) }, (_, at) => toReply(value.get(at + 1), runtime, depth + 1))
}
