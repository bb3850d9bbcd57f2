/**
 * Finds where the command starts in the arguments of `holdfast run`. As with `flock` and `timeout`, all arguments after
 * the command's name belong to the command, even without `--`. Forms that release 0.1.0 parsed differently are special.
 */
import { Effect } from "effect"
import { releasedFlags, splitAsReleased, weakensExclusion } from "../../older/cli/TrailingRunFlags.ts"
import { UsageError } from "../CommandErrors.ts"
import { type Flags, flagsInWord, isFlag, joined, type Part, tokenize } from "../flags/Tokenizer.ts"
import { warn } from "../output/Print.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"

/** Inserts `--` before the command if it is missing. */
export const separateCommand = (
  [run = "", ...words]: ReadonlyArray<string>,
  flags: Flags
): Effect.Effect<ReadonlyArray<string>, UsageError> => {
  const released = releasedFlags(flags)
  const parts = tokenize(words, flags, released)
  const at = commandAt(parts, flags)
  const own = parts.slice(0, at)
  const command = parts.slice(at).flat()
  const ownWords = [run, ...own.map(joined)]
  if (command.length === 0 || command[0] === "--") {
    const isNamed = own.some(([word]) => !isFlag(word) || namesLock(word, flags))
    return Effect.as(isNamed ? Effect.void : warnOfMissingName(command.slice(1)), [...ownWords, ...command])
  }
  const { left, taken } = splitAsReleased(command, released)
  // The value of a misspelled flag looks like the command. The parser rejects the flag and suggests a correction.
  const isMisspelled = own.some(([word]) => isFlag(word) && !flagsInWord(word).every((flag) => flags.has(flag)))
  if (taken.length === 0 || isMisspelled) return Effect.succeed([...ownWords, "--", ...command])
  // With --lock, the first argument is the command, so the lock name needs its own --lock.
  const isLockTaken = taken.some((word) => namesLock(word, flags))
  const losesName = isLockTaken && !own.some(([word]) => namesLock(word, flags))
  const named = losesName ? own.flatMap((part) => isFlag(part[0]) ? part : ["--lock", ...part]) : own.flat()
  const forHoldfast = lineOf([...taken.filter((word) => word !== "--"), ...named, "--", ...left])
  const forCommand = lineOf([...own.flat(), "--", ...command])
  const [ambiguous, program] = [escapeForTerminal(taken.join(" ")), escapeForTerminal(command[0] ?? "")]
  const choices = `one of these:\n  ${forHoldfast}\n  ${forCommand}`
  if (losesName || taken.some(weakensExclusion)) {
    const message = `is ${ambiguous} meant for holdfast or for ${program}? Write ${choices}`
    return Effect.fail(new UsageError({ message }))
  }
  return Effect.as(
    warn(
      `warning: ${ambiguous} applies to holdfast, not to ${program}. ` +
        `Holdfast flags after the command are deprecated. Write ${choices}`
    ),
    [run, ...parts.map(joined)]
  )
}

/** An unset variable turns `run $NAME -- env job` into `run -- env job`. Only a name like `-x` needs that form. */
const warnOfMissingName = ([name = "", program]: ReadonlyArray<string>): Effect.Effect<void> =>
  program === undefined || isFlag(name) ? Effect.void : warn(escapeForTerminal(
    `warning: no lock name precedes --, so the lock is ${quoteIfNeeded(name)} and the command is ` +
      `${quoteIfNeeded(program)}. Write: holdfast run NAME -- COMMAND`
  ))

/** Returns the index at which the command starts: after the lock name, or after the flags if `--lock` is given. */
const commandAt = (parts: ReadonlyArray<Part>, flags: Flags): number => {
  let isNamed = false
  for (const [at, [word]] of parts.entries()) {
    if (word === "--" || (isNamed && !isFlag(word))) return at
    isNamed ||= !isFlag(word) || namesLock(word, flags)
  }
  return parts.length
}

const namesLock = (word: string, flags: Flags): boolean =>
  isFlag(word) && flagsInWord(word).some((flag) => flags.get(flag)?.name === "lock")

const lineOf = (words: ReadonlyArray<string>): string =>
  escapeForTerminal(["holdfast run", ...words.map(quoteIfNeeded)].join(" "))
