/**
 * Release 0.1.0 accepted the flags of `holdfast run` anywhere on the command line, even after the command. Such calls
 * keep that meaning, with a deprecation warning, unless a flag meant for the command could weaken mutual exclusion.
 */
import { type Flags, flagsInWord, isFlag, type Part, tokenize } from "../../cli/flags/Tokenizer.ts"

/**
 * The flags of release 0.1.0. Never add to this list: `holdfast run` would then intercept a flag that the user's
 * command receives today, as in `run db grep -E x`.
 */
const releasedNames: ReadonlySet<string> = new Set([
  "nodes",
  "lock",
  "ttl",
  "wait",
  "at-least",
  "shared",
  "permits",
  "take",
  "resize",
  "take-back",
  "notice-signal",
  "progress",
  "label",
  "quiet",
  "no-key"
])

/** Selects the `holdfast run` flags that already existed in release 0.1.0. */
export const releasedFlags = (flags: Flags): Flags =>
  new Map([...flags].filter(([, { name }]) => releasedNames.has(name)))

/**
 * Splits the arguments into those that release 0.1.0 parsed as its own flags and those that it passed to the command.
 * The first list is empty if 0.1.0 rejected this command line.
 */
export const splitAsReleased = (command: ReadonlyArray<string>, flags: Flags) => {
  const end = command.indexOf("--")
  const parts = tokenize(end === -1 ? command : command.slice(0, end), flags)
  const given = parts.filter(([word]) => isFlag(word))
  const left = [...parts.filter(([word]) => !isFlag(word)), command.slice(end === -1 ? command.length : end + 1)]
  const taken = [...given.flat(), ...(end === -1 ? [] : ["--"])]
  return { left: left.flat(), taken: given.every((part) => wasAccepted(part, flags)) ? taken : [] }
}

const wasAccepted = ([word, value]: Part, flags: Flags): boolean => {
  const named = flagsInWord(word).map((flag) => flags.get(flag)?.type._tag)
  const hasValue = word.includes("=") || (value !== undefined && !isFlag(value))
  return named.every((type, index) => type === "Boolean" || (type && hasValue && index === named.length - 1))
}

const weakening: ReadonlySet<string> = new Set(["--shared", "--permits", "--resize", "--take-back"])

/** Whether the flag lets the command run concurrently with another holder of the lock. */
export const weakensExclusion = (word: string): boolean => flagsInWord(word).some((flag) => weakening.has(flag))
