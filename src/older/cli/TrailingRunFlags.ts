/**
 * Supports `holdfast run` flags that appear after the user's command, which release 0.1.0 accepted. Such flags still
 * apply to `holdfast run`, with a deprecation warning. The exception is a flag that could weaken mutual exclusion,
 * since it may have been meant for the user's command.
 */
import { type Flags, flagsInWord, isFlag, type Part, tokenize } from "../../cli/flags/Tokenizer.ts"

/**
 * The `holdfast run` flags of release 0.1.0. Never add to this list. `holdfast run` would intercept the added flag,
 * even where it belongs to the user's command today, like `-E` in `run db grep -E x`.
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
 * Splits the arguments as release 0.1.0 did: `taken` has the flags of `holdfast run`, and `left` has the user's
 * command. `taken` is empty if release 0.1.0 would have rejected the command line.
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
