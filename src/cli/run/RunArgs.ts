/**
 * Finds where the command starts in the arguments of `holdfast run`. As with `flock` and `timeout`, everything from its
 * first word on belongs to the command, with or without `--`, unless release 0.1.0 read the call differently.
 */
import { Effect } from "effect"
import { readBefore, releasedFlags, weakensExclusion } from "../../older/cli/TrailingRunFlags.ts"
import { WrongCall } from "../CommandErrors.ts"
import { type Flags, isFlag, joined, namedBy, type Part, partsOf } from "../flags/Tokenizer.ts"
import { warn } from "../output/Print.ts"
import { word as quoted } from "../output/ShellOutput.ts"
import { harmless } from "../output/TerminalEscape.ts"

/** Inserts `--` before the command if it is missing. */
export const withCommandApart = (
  [run = "", ...words]: ReadonlyArray<string>,
  flags: Flags
): Effect.Effect<ReadonlyArray<string>, WrongCall> => {
  const released = releasedFlags(flags)
  const parts = partsOf(words, flags, released)
  const at = commandAt(parts, flags)
  const own = parts.slice(0, at)
  const command = parts.slice(at).flat()
  const ownWords = [run, ...own.map(joined)]
  if (command.length === 0 || command[0] === "--") return Effect.succeed([...ownWords, ...command])
  const { left, taken } = readBefore(command, released)
  // The value of a misspelled flag looks like the command. The parser rejects the flag and suggests a correction.
  const isMisspelt = own.some(([word]) => isFlag(word) && !namedBy(word).every((flag) => flags.has(flag)))
  if (taken.length === 0 || isMisspelt) return Effect.succeed([...ownWords, "--", ...command])
  // With --lock, the first argument is the command, so the lock name needs its own --lock.
  const isLockTaken = taken.some((word) => namesLock(word, flags))
  const losesName = isLockTaken && !own.some(([word]) => namesLock(word, flags))
  const named = losesName ? own.flatMap((part) => isFlag(part[0]) ? part : ["--lock", ...part]) : own.flat()
  const forHoldfast = lineOf([...taken.filter((word) => word !== "--"), ...named, "--", ...left])
  const forCommand = lineOf([...own.flat(), "--", ...command])
  const [ambiguous, program] = [harmless(taken.join(" ")), harmless(command[0] ?? "")]
  const choices = `one of these:\n  ${forHoldfast}\n  ${forCommand}`
  if (losesName || taken.some(weakensExclusion)) {
    const message = `is ${ambiguous} meant for holdfast or for ${program}? Write ${choices}`
    return Effect.fail(new WrongCall({ message }))
  }
  return Effect.as(
    warn(`warning: ${ambiguous} goes to holdfast, not to ${program}. This form is deprecated. Write ${choices}`),
    [run, ...parts.map(joined)]
  )
}

/** The command follows the lock name, which is the first positional argument unless `--lock` is given. */
const commandAt = (parts: ReadonlyArray<Part>, flags: Flags): number => {
  let isNamed = false
  for (const [at, [word]] of parts.entries()) {
    if (word === "--" || (isNamed && !isFlag(word))) return at
    isNamed ||= !isFlag(word) || namesLock(word, flags)
  }
  return parts.length
}

const namesLock = (word: string, flags: Flags): boolean =>
  isFlag(word) && namedBy(word).some((flag) => flags.get(flag)?.name === "lock")

const lineOf = (words: ReadonlyArray<string>): string => harmless(["holdfast run", ...words.map(quoted)].join(" "))
