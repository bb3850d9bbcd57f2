/**
 * Finds where the command starts in the arguments of `holdfast run`. As with `flock` and `timeout`, all arguments after
 * the command's name belong to the command, even without `--`.
 */
import { Effect } from "effect"
import { UsageError } from "../CommandErrors.ts"
import { type Flags, flagsInWord, isFlag, joined, type Part, tokenize } from "../flags/Tokenizer.ts"

const noName = "the lock name is missing, perhaps because a variable is unset: holdfast run NAME -- COMMAND"

/** Inserts `--` before the command if it is missing. */
export const separateCommand = (
  [run = "", ...words]: ReadonlyArray<string>,
  flags: Flags
): Effect.Effect<ReadonlyArray<string>, UsageError> => {
  const parts = tokenize(words, flags)
  const at = commandAt(parts, flags)
  const own = parts.slice(0, at)
  const command = parts.slice(at).flat()
  // The parser would run `run $UNSET -- nice job` under the lock `nice`.
  if (command.length > 0 && !own.some((part) => namesLock(part, flags))) {
    return Effect.fail(new UsageError({ message: noName }))
  }
  const separator = command.length === 0 || command[0] === "--" ? [] : ["--"]
  return Effect.succeed([run, ...own.map(joined), ...separator, ...command])
}

/** Returns the index at which the command starts: after the lock name, or after the flags if `--lock` is given. */
const commandAt = (parts: ReadonlyArray<Part>, flags: Flags): number => {
  let isNamed = false
  for (const [at, part] of parts.entries()) {
    if (part[0] === "--" || (isNamed && !isFlag(part[0]))) return at
    isNamed ||= namesLock(part, flags)
  }
  return parts.length
}

const namesLock = ([word]: Part, flags: Flags): boolean =>
  !isFlag(word) || flagsInWord(word).some((flag) => flags.get(flag)?.name === "lock")
