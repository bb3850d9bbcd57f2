/**
 * Where the command of `holdfast run` begins. All that follows its first word belongs to it, as with `flock` and
 * `timeout`, with `--` before it or without. The exception is a call that release 0.1.0 read differently.
 */
import { Effect } from "effect"
import { readBefore, weakensExclusion } from "../../older/cli/TrailingRunFlags.ts"
import { WrongCall } from "../CommandErrors.ts"
import { type Flags, isFlag, joined, namedBy, type Part, partsOf } from "../flags/Tokenizer.ts"
import { warn } from "../output/Print.ts"
import { word as quoted } from "../output/ShellOutput.ts"
import { harmless } from "../output/TerminalEscape.ts"

/** Puts `--` between the words of `run` and the command, if the caller has not. */
export const withCommandApart = (
  [run = "", ...words]: ReadonlyArray<string>,
  flags: Flags
): Effect.Effect<ReadonlyArray<string>, WrongCall> => {
  const parts = partsOf(words, flags)
  const at = commandAt(parts, flags)
  const own = parts.slice(0, at)
  const command = parts.slice(at).flat()
  const ownWords = [run, ...own.map(joined)]
  if (command.length === 0 || command[0] === "--") return Effect.succeed([...ownWords, ...command])
  const { left, taken } = readBefore(command, flags)
  // The value of a misspelt flag would pass for the command. The parser refuses the flag, and proposes the right one.
  const isMisspelt = own.some(([word]) => isFlag(word) && !namedBy(word).every((flag) => flags.has(flag)))
  if (taken.length === 0 || isMisspelt) return Effect.succeed([...ownWords, "--", ...command])
  // Beside --lock the first word is the command, so the name needs a --lock too.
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

/** It comes after the name of the lock, which is the first word if no `--lock` is there. */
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
