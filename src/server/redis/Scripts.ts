/**
 * The scripts that clients have sent to this node, by their SHA-1. Clients send a script again if the node does not
 * know it, so the oldest ones are forgotten when there are too many.
 */
import { Buffer } from "node:buffer"
import { hash } from "node:crypto"
import { keyCommands } from "./KeyCommands.ts"
import type { Keyspace } from "./Keyspace.ts"
import { Script } from "./lua/Script.ts"
import { isArity, NotOffered, wrongArity } from "./Errors.ts"
import { ok, RedisError, type Reply } from "./Reply.ts"

const scriptsMax = 500

/** A lock script has some hundred bytes. */
export const scriptBytesMax = 16_384

export interface ScriptCall {
  readonly script: Script
  readonly keys: ReadonlyArray<string>
  readonly args: ReadonlyArray<string>
  /** By the clock of this node. */
  readonly nowMillis: number
}

export class Scripts {
  readonly #known = new Map<string, Script>()

  /** Returns the name of the script. */
  load(source: string): string {
    const sha = hash("sha1", Buffer.from(source, "latin1"), "hex")
    if (this.#known.has(sha)) return sha
    if (source.length > scriptBytesMax) throw new RedisError(`ERR A script may have ${scriptBytesMax} bytes at most.`)
    this.#known.set(sha, new Script(source))
    const [oldest] = this.#known.keys()
    if (this.#known.size > scriptsMax && oldest !== undefined) this.#known.delete(oldest)
    return sha
  }

  has(sha: string): boolean {
    return this.#known.has(sha.toLowerCase())
  }

  get(sha: string): Script {
    const script = this.#known.get(sha.toLowerCase())
    if (script === undefined) throw new RedisError("NOSCRIPT No matching script. Please use EVAL.")
    return script
  }
}

export const runScript = (space: Keyspace, { args, keys, nowMillis, script }: ScriptCall): Reply =>
  script.run({ args, keys, call: (command) => callIn(space, command, nowMillis) })

const callIn = (space: Keyspace, [word = "", ...args]: ReadonlyArray<string>, nowMillis: number): Reply => {
  const name = word.toUpperCase()
  const command = Object.hasOwn(keyCommands, name) ? keyCommands[name] : undefined
  if (command !== undefined) {
    if (!isArity(command.arity, args.length + 1)) throw wrongArity(word)
    return command.run(space, args, true)
  }
  if (name === "SELECT") {
    space.select(databaseIn(args[0]))
    return ok
  }
  if (name === "TIME") return timeOf(nowMillis)
  throw new NotOffered(word)
}

/** Redis has sixteen of them by default. */
export const databaseIn = (text: string | undefined): number => {
  if (text === undefined || !/^\d{1,5}$/.test(text)) throw new RedisError("ERR DB index is out of range")
  return Number(text)
}

export const timeOf = (millis: number): Reply => [
  String(Math.floor(millis / 1_000)),
  String((millis % 1_000) * 1_000)
]
