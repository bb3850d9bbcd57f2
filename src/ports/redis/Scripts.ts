/**
 * The node's script cache, and the commands that a script can call.
 */
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import type { CpuBudget } from "./CpuBudget.ts"
import { checkArity, orErrorReply, overLimit, parseInteger, type Rejection, UnknownCommand } from "./Errors.ts"
import { keyCommands } from "./KeyCommands.ts"
import { Script } from "./lua/Script.ts"
import { ok, RedisError, type Reply } from "./Reply.ts"
import type { CommandArgs } from "./Resp.ts"
import type { Keyspace } from "./TransactionView.ts"

/** The maximum size of a script's source. A typical lock script is a few hundred bytes. */
export const scriptBytesMax = 16_384

const cachedScriptsMax = 500

/** The maximum total source size of cached scripts. A compiled script takes up to 100 times its source size. */
const cachedBytesMax = 256 * 1024

const compileStepsPerByte = 4

/** An LRU cache of compiled scripts. After an eviction, clients get `NOSCRIPT` and send the script again. */
export class ScriptCache {
  readonly #scripts = new Map<string, { readonly script: Script; readonly bytes: number }>()
  #bytes = 0

  /** Compiles and caches a script, and returns its SHA-1. */
  load(source: string, budget: CpuBudget): string {
    if (source.length > scriptBytesMax) throw overLimit(`${scriptBytesMax} bytes in a script`)
    const sha = hash("sha1", Buffer.from(source, "latin1"), "hex")
    if (this.#scripts.has(sha)) return sha
    budget.spend(compileStepsPerByte * source.length)
    this.#scripts.set(sha, { script: new Script(source), bytes: source.length })
    this.#bytes += source.length
    for (const [oldest, { bytes }] of this.#scripts) {
      if (this.#scripts.size <= cachedScriptsMax && this.#bytes <= cachedBytesMax) break
      this.#scripts.delete(oldest)
      this.#bytes -= bytes
    }
    return sha
  }

  has(sha: string): boolean {
    return this.#scripts.has(sha.toLowerCase())
  }

  get(name: string): Script {
    const sha = name.toLowerCase()
    const entry = this.#scripts.get(sha)
    if (entry === undefined) throw new RedisError("NOSCRIPT No matching script. Please use EVAL.")
    this.#scripts.delete(sha)
    this.#scripts.set(sha, entry)
    return entry.script
  }

  flush(): void {
    this.#scripts.clear()
    this.#bytes = 0
  }
}

export interface ScriptCall {
  readonly script: Script
  readonly keys: CommandArgs
  readonly args: CommandArgs
  readonly isReadOnly: boolean
  /** The time that `TIME` returns to the script. It stays the same when the script is re-executed. */
  readonly nowMillis: number
  /** Called when the script has caught a rejection, which the client therefore never sees. */
  readonly onHandled: (rejection: Rejection) => void
}

/**
 * Runs a script. As in Redis, a script that raises an error keeps its earlier writes. The exception is an uncaught
 * "unknown command" error, which discards them. That error is catchable because libraries probe for optional commands.
 */
export const runScript = (keyspace: Keyspace, invocation: ScriptCall): Reply => {
  const { args, keys, onHandled, script } = invocation
  keyspace.view.beginScript(keyspace.database, keys)
  let unknown: UnknownCommand | undefined
  const call = (words: CommandArgs): Reply => {
    const name = words[0]!.toUpperCase()
    const arity = keyCommands.get(name)?.arity ?? otherArities.get(name)
    if (arity === undefined) return unknown = new UnknownCommand(words[0]!)
    return orErrorReply(() => {
      checkArity(name, arity, words.length)
      return callCommand(keyspace, name, words.slice(1), invocation)
    })
  }
  const reply = orErrorReply(() => {
    try {
      return script.run({ args, keys, call, budget: keyspace.view.budget })
    } catch (error) {
      throw error instanceof RedisError && error.message === unknown?.message ? unknown : error
    }
  })
  if (unknown !== undefined) onHandled(unknown)
  return reply
}

const callCommand = (keyspace: Keyspace, name: string, args: CommandArgs, invocation: ScriptCall): Reply => {
  const command = keyCommands.get(name)
  if (name === "TIME") return timeReply(invocation.nowMillis)
  if (command === undefined) {
    keyspace.database = parseDatabase(args[0])
    return ok
  }
  if (invocation.isReadOnly && !command.isReadOnly) {
    throw new RedisError("ERR Write commands are not allowed from read-only scripts.")
  }
  return command.run(keyspace, args)
}

const otherArities: ReadonlyMap<string, number> = new Map([["SELECT", 2], ["TIME", 1]])

const databaseMax = 99_999

export const parseDatabase = (text: string | undefined): number => {
  const database = parseInteger(text)
  if (database < 0 || database > databaseMax) throw new RedisError("ERR DB index is out of range")
  return database
}

export const timeReply = (millis: number): Reply => [
  String(Math.floor(millis / 1_000)),
  String((millis % 1_000) * 1_000)
]
