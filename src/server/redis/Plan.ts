/**
 * What a command asks of the locks, as a program that can run again. A command that asks for no lock is answered when
 * it comes.
 */
import { answers, type Asked } from "./ServerCommands.ts"
import { keyCommands, noCache } from "./KeyCommands.ts"
import { Keyspace } from "./Keyspace.ts"
import { isArity, NotOffered, wrongArity } from "./Errors.ts"
import { RedisError } from "./Reply.ts"
import { runScript } from "./Scripts.ts"
import type { Program } from "./Transaction.ts"

export interface Plan {
  /** The keys that it names, with their databases. */
  readonly keys: ReadonlyArray<string>
  readonly program: Program
}

type Words = ReadonlyArray<string>

export const keysIn = (database: number, keys: Words): Words => keys.map((key) => `${database}:${key}`)

/** Throws a `RedisError` if there is no such command. */
export const planOf = (asked: Asked, [word = "", ...args]: Words): Plan => {
  const name = word.toUpperCase()
  if (Object.hasOwn(keyCommands, name)) return planKeyCommand(asked, name, args)
  if (/^EVAL(SHA)?(_RO)?$/.test(name)) return planScript(asked, name.startsWith("EVALSHA"), args)
  const answer = Object.hasOwn(answers, name) ? answers[name] : undefined
  if (answer === undefined) throw new NotOffered(word)
  const reply = answer(asked, args)
  return { keys: [], program: () => reply }
}

const planKeyCommand = ({ client: { database } }: Asked, name: string, args: Words): Plan => {
  const command = keyCommands[name]!
  if (!isArity(command.arity, args.length + 1)) throw wrongArity(name)
  if (command.onlyInScripts) throw noCache(name)
  const [first, last, step = 1] = command.keys
  const named = args.slice(first - 1, last < 0 ? args.length + 1 + last : last)
  return {
    keys: keysIn(database, named.filter((_, at) => at % step === 0)),
    program: (picture) => command.run(new Keyspace(picture, database), args, false)
  }
}

const planScript = (asked: Asked, isKnown: boolean, [text = "", count = "", ...rest]: Words): Plan => {
  const { client: { database }, nowMillis, scripts } = asked
  const length = Number(count)
  if (!/^\d{1,4}$/.test(count)) throw new RedisError("ERR value is not an integer or out of range")
  if (length > rest.length) throw new RedisError("ERR Number of keys can't be greater than number of args")
  const keys = rest.slice(0, length)
  const script = scripts.get(isKnown ? text : scripts.load(text))
  const call = { script, keys, args: rest.slice(length), nowMillis: nowMillis() }
  return {
    keys: keysIn(database, keys),
    program: (picture) => runScript(new Keyspace(picture, database), call)
  }
}
