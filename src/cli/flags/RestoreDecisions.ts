/**
 * A backup cannot show which leases were granted after it, which keys were revoked, or whether the clock is fast, so
 * the operator must decide, with flags or at a terminal. No decision has a default, and no message suggests the
 * backup's own TTL.
 */
import { Clock, Console, DateTime, Effect, Option, Stdio, Terminal } from "effect"
import { Prompt } from "effect/cli"
import type { AccessTable } from "../../access/AccessTable.ts"
import { revocableAccess } from "../accounts/AccessDiff.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { failed } from "../ExitCodes.ts"
import { duration } from "../output/Format.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { parseDuration } from "./DurationFlag.ts"

export interface DecisionFlags {
  readonly longestTtl: Option.Option<number>
  readonly grantNow: boolean
  readonly keepKeys: boolean
  readonly forgetKeys: boolean
  readonly acceptOldBackup: boolean
}

export interface Decisions {
  readonly longestTtl: number
  readonly grantNow: boolean
  readonly forgetKeys: boolean
  readonly acceptOldBackup: boolean
}

export interface BackupState {
  readonly access: AccessTable
  /** The leader's wall clock at the last entry, or 0 if unknown. */
  readonly wallMillis: number
}

interface Question {
  readonly reason: string
  /** The placeholder in the printed command, which fails if it is pasted unchanged. */
  readonly placeholder: string
  readonly hint: string
  readonly ask: Effect.Effect<Partial<Decisions>, Terminal.QuitError, Prompt.Environment>
}

/** `backup` is null if it is not known yet. */
export const decide = Effect.fnUntraced(function*(flags: DecisionFlags, backup: BackupState | null) {
  const { acceptOldBackup, forgetKeys, grantNow, keepKeys, longestTtl } = flags
  if (grantNow && Option.isSome(longestTtl)) return yield* conflict("--longest-ttl", "--grant-now")
  if (keepKeys && forgetKeys) return yield* conflict("--keep-keys", "--forget-keys")
  const now = yield* Clock.currentTimeMillis
  const keys = backup && revocableAccess(backup.access, now)
  const age = (backup && ageOf(backup, now)) ?? 0
  const questions = [
    ...acceptOldBackup || age <= yearMillis ? [] : [clockQuestion(age, now)],
    ...grantNow || Option.isSome(longestTtl) ? [] : [leaseQuestion],
    ...keepKeys || forgetKeys || keys?.length === 0 ? [] : [keyQuestion(keys)]
  ]
  const decisions: Decisions = {
    longestTtl: Option.getOrElse(longestTtl, () => 0),
    grantNow,
    forgetKeys,
    acceptOldBackup
  }
  if (questions.length === 0) return decisions
  const { args, stdinIsTerminal, stdoutIsTerminal } = yield* Stdio.Stdio
  if (!(yield* stdinIsTerminal) || !(yield* stdoutIsTerminal)) return yield* undecided(yield* args, questions)
  for (const question of questions) Object.assign(decisions, yield* answerTo(question))
  return decisions
})

/** The time since the backup's last entry, or null if the backup does not record it. */
export const ageOf = ({ wallMillis }: Pick<BackupState, "wallMillis">, now: number): number | null =>
  wallMillis === 0 ? null : Math.max(0, now - wallMillis)

const yearMillis = 365 * 86_400_000

const conflict = (one: string, other: string) => new UsageError({ message: `specify ${one} or ${other}, not both` })

const undecided = (args: ReadonlyArray<string>, questions: ReadonlyArray<Question>) => {
  const command = ["holdfast", ...args.map(quoteIfNeeded), ...questions.map(({ placeholder }) => placeholder)]
  const paragraphs = [
    "the restore needs your decision. Nothing was changed.",
    ...questions.map(({ hint, reason }) => `${reason}\n${hint}`),
    `  ${command.join(" ")}`
  ]
  return new UsageError({ message: paragraphs.join("\n\n") })
}

const answerTo = ({ ask, reason }: Question) =>
  Effect.mapError(
    Effect.andThen(Console.error(reason), ask),
    () => new ExitWith({ code: failed, message: "the restore was canceled. Nothing was changed." })
  )

const clockQuestion = (age: number, now: number): Question => ({
  reason:
    `The clock shows ${DateTime.formatIso(DateTime.makeUnsafe(now))}, by which the backup is ${
      duration(age)
    } old. Tokens continue from the clock,\n` +
    "so if it is fast, a later restore issues lower tokens, and fences reject every new holder.",
  placeholder: "CLOCK",
  hint: "Correct the clock and remove CLOCK or, if the clock is right, replace CLOCK with --accept-old-backup.",
  ask: Effect.flatMap(
    Prompt.Confirm({ message: "Is the clock right?", initial: false }),
    (isRight) => isRight ? Effect.succeed({ acceptOldBackup: true }) : Effect.fail(new Terminal.QuitError())
  )
})

const askLongestTtl = Prompt.String({
  message: "The longest TTL or minimum hold that any client uses",
  validate: (text) =>
    Option.isSome(parseDuration(text)) ? Effect.succeed(text) : Effect.fail("Enter a duration, with its unit")
}).pipe(Prompt.map((text) => ({ longestTtl: Option.getOrThrow(parseDuration(text)) })))

const leaseQuestion: Question = {
  reason:
    "Locks that were granted after the backup may still be held, with TTLs and minimum holds that it does not show.\n" +
    "A scheduled job whose minimum hold (--at-least) is forgotten can run again.",
  placeholder: "--longest-ttl TIME",
  hint: "Replace TIME with the longest TTL or minimum hold that any client uses. If the old cluster and all its\n" +
    "clients have stopped, and no minimum hold is left, use --grant-now instead.",
  ask: Prompt.Select({
    message: "When may the new cluster grant locks?",
    choices: [
      { title: "After the longest TTL or minimum hold", value: false },
      {
        title: "Immediately: the old cluster and all its clients have stopped, and no minimum hold is left",
        value: true
      }
    ]
  }).pipe(Effect.flatMap((grantNow): Question["ask"] => grantNow ? Effect.succeed({ grantNow }) : askLongestTtl))
}

const keyQuestion = (keys: ReadonlyArray<string> | null): Question => ({
  reason: keys === null
    ? "The surviving data may have access keys that were revoked later."
    : ["The backup allows this access, which may have been revoked since:", ...keys.map(escapeForTerminal)]
      .join("\n  "),
  placeholder: "KEYS",
  hint: "Replace KEYS with --keep-keys, or with --forget-keys to remove all accounts and their keys.",
  ask: Prompt.Select({
    message: "What should happen to the accounts and their keys?",
    choices: [
      { title: "Remove them: clients need new keys", value: { forgetKeys: true } },
      { title: "Keep them: revoked keys work again", value: { forgetKeys: false } }
    ]
  })
})
