/**
 * Splits a command line into flags, flag values and positional arguments, as the flag parser would. The flags are taken
 * from the command definitions, so the two cannot disagree.
 */
import { Command, Completions, GlobalFlag } from "effect/cli"

/** Flags by every accepted spelling: `--quiet`, `-q` and `--no-quiet`. */
export type Flags = ReadonlyMap<string, Completions.FlagDescriptor>

/** A flag and its value, if the value is the next word; or any other single word. */
export type Part = readonly [word: string, ...value: ReadonlyArray<string>]

/** Omits the built-in `--log-level`: the log level is a node setting, not a global flag. */
export const builtIns = [GlobalFlag.Help, GlobalFlag.Version, GlobalFlag.Completions]

const flagsIn = (command: Completions.CommandDescriptor): Flags =>
  new Map(command.flags.flatMap((flag) => spellings(flag).map((spelling) => [spelling, flag] as const)))

const spellings = ({ aliases, name, negation = `no-${name}`, type }: Completions.FlagDescriptor) => [
  `--${name}`,
  ...aliases.map((alias) => alias.length === 1 ? `-${alias}` : `--${alias}`),
  ...(type._tag === "Boolean" && negation !== false ? [`--${negation}`] : [])
]

const builtInFlags = flagsIn(Completions.fromCommand(Command.make("all", { flags: builtIns.map(({ flag }) => flag) })))

/** The flags of the command or subcommand that `words` invoke. */
export const flagsFor = (holdfast: Command.Command.Any, words: ReadonlyArray<string>): Flags => {
  let called = Completions.fromCommand(holdfast)
  for (const word of words) {
    const next = called.subcommands.find(({ name }) => name === word)
    if (next === undefined) break
    called = next
  }
  return flagsIn(called)
}

const isNegative = /^-(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i

export const isFlag = (word: string): boolean => /^-(?!-=)./s.test(word) && !isNegative.test(word)

/** The flags in one word: `-qs` contains two. */
export const flagsInWord = (word: string): ReadonlyArray<string> => {
  const [name = ""] = word.split("=", 1)
  return name.startsWith("--") ? [name] : Array.from(name.slice(1), (letter) => `-${letter}`)
}

/** A word in `reserved` is never taken as the value of the flag before it. */
export const tokenize = (words: ReadonlyArray<string>, flags: Flags, reserved: Flags = flags): ReadonlyArray<Part> => {
  const end = words.indexOf("--")
  const read = end === -1 ? words : words.slice(0, end)
  const parts: Array<Part> = []
  for (let at = 0; at < read.length; at += parts.at(-1)?.length ?? 1) {
    const [word = "", next] = read.slice(at, at + 2)
    parts.push(next !== undefined && isValueOf(word, next, flags, reserved) ? [word, next] : [word])
  }
  return [...parts, ...words.slice(read.length).map((word) => [word] as const)]
}

/** The optional value that the parser accepts after a boolean flag: `--quiet yes`. */
const isBooleanValue = (word: string): boolean => /^(?:true|yes|on|1|y|false|no|off|0|n)$/.test(word)

/** A value may start with a dash, as some IDs do, unless it is a reserved or built-in flag. */
const isValueOf = (word: string, next: string, flags: Flags, reserved: Flags): boolean => {
  const flag = isFlag(word) && !word.includes("=") ? flags.get(flagsInWord(word).at(-1) ?? "") : undefined
  if (flag === undefined) return false
  if (flag.type._tag === "Boolean") return isBooleanValue(next)
  return !reserved.has(next) && !builtInFlags.has(next)
}

/** Joins a flag and its value with `=`, because the parser would read a separate `-value` as a flag. */
export const joined = ([word, value]: Part): string => value === undefined ? word : `${word}=${value}`
