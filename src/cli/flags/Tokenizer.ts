/**
 * Splits a command line into flags, flag values and positional arguments, as the flag parser would. The flags are taken
 * from the command definitions, so the tokenizer and the parser cannot disagree.
 */
import { Command, Completions, GlobalFlag } from "effect/cli"

/** A command's flags, indexed by every accepted spelling, such as `--quiet`, `-q` and `--no-quiet`. */
export type Flags = ReadonlyMap<string, Completions.FlagDescriptor>

/** One unit of a command line: either a flag with the value that follows it, or a single argument. */
export type Part = readonly [word: string, ...value: ReadonlyArray<string>]

/** The built-in global flags. `--log-level` is left out, because the log level is a node setting. */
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

/** Splits a command-line argument into its flags. For example, `-qs` contains `-q` and `-s`. */
export const flagsInWord = (word: string): ReadonlyArray<string> => {
  const [name = ""] = word.split("=", 1)
  return name.startsWith("--") ? [name] : Array.from(name.slice(1), (letter) => `-${letter}`)
}

/** Pairs each flag with its value. */
export const tokenize = (words: ReadonlyArray<string>, flags: Flags): ReadonlyArray<Part> => {
  const end = words.indexOf("--")
  const read = end === -1 ? words : words.slice(0, end)
  const parts: Array<Part> = []
  for (let at = 0; at < read.length; at += parts.at(-1)?.length ?? 1) {
    const [word = "", next] = read.slice(at, at + 2)
    parts.push(next !== undefined && isValueOf(word, next, flags) ? [word, next] : [word])
  }
  return [...parts, ...words.slice(read.length).map((word) => [word] as const)]
}

/** Whether an argument is a value that the parser accepts after a boolean flag, as in `--quiet yes`. */
const isBooleanValue = (word: string): boolean => /^(?:true|yes|on|1|y|false|no|off|0|n)$/.test(word)

/** Whether `next` is the value of the flag `word`. Values may start with a dash, but are never known flags. */
const isValueOf = (word: string, next: string, flags: Flags): boolean => {
  const flag = isFlag(word) && !word.includes("=") ? flags.get(flagsInWord(word).at(-1) ?? "") : undefined
  if (flag === undefined) return false
  if (flag.type._tag === "Boolean") return isBooleanValue(next)
  return !flags.has(next) && !builtInFlags.has(next)
}

/** Joins a flag and its value with `=`, because the parser would read a separate `-value` as a flag. */
export const joined = ([word, value]: Part): string => value === undefined ? word : `${word}=${value}`
