/**
 * A backup cannot show which leases were granted after it, or which keys were revoked, so the operator must decide
 * both, with flags or at a terminal. Neither has a default, and no message suggests the backup's own TTL.
 */
import { Clock, Console, Effect, Option, Stdio, type Terminal } from "effect"
import { Prompt } from "effect/cli"
import type { AccessTable } from "../../access/AccessTable.ts"
import { revocableAccess } from "../accounts/AccessDiff.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { failed } from "../ExitCodes.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { parseDuration } from "./DurationFlag.ts"

export interface DecisionFlags {
  readonly longestTtl: Option.Option<number>
  readonly grantNow: boolean
  readonly keepKeys: boolean
  readonly forgetKeys: boolean
}

export interface Decisions {
  readonly longestTtl: number
  readonly grantNow: boolean
  readonly forgetKeys: boolean
}

interface Question {
  readonly reason: string
  /** The placeholder in the printed command, which fails if it is pasted unchanged. */
  readonly placeholder: string
  readonly hint: string
  readonly ask: Effect.Effect<Partial<Decisions>, Terminal.QuitError, Prompt.Environment>
}

/** `access` is that of the backup, or null if the backup is not known yet. */
export const decide = Effect.fnUntraced(function*(flags: DecisionFlags, access: AccessTable | null) {
  const { forgetKeys, grantNow, keepKeys, longestTtl } = flags
  if (grantNow && Option.isSome(longestTtl)) return yield* conflict("--longest-ttl", "--grant-now")
  if (keepKeys && forgetKeys) return yield* conflict("--keep-keys", "--forget-keys")
  const keys = access && revocableAccess(access, yield* Clock.currentTimeMillis)
  const questions = [
    ...grantNow || Option.isSome(longestTtl) ? [] : [leaseQuestion],
    ...keepKeys || forgetKeys || keys?.length === 0 ? [] : [keyQuestion(keys)]
  ]
  const decisions: Decisions = { longestTtl: Option.getOrElse(longestTtl, () => 0), grantNow, forgetKeys }
  if (questions.length === 0) return decisions
  const { args, stdinIsTerminal, stdoutIsTerminal } = yield* Stdio.Stdio
  if (!(yield* stdinIsTerminal) || !(yield* stdoutIsTerminal)) return yield* undecided(yield* args, questions)
  for (const question of questions) Object.assign(decisions, yield* answerTo(question))
  return decisions
})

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

const askLongestTtl = Prompt.String({
  message: "The longest TTL that any client uses",
  validate: (text) =>
    Option.isSome(parseDuration(text)) ? Effect.succeed(text) : Effect.fail("Enter a duration, with its unit")
}).pipe(Prompt.map((text) => ({ longestTtl: Option.getOrThrow(parseDuration(text)) })))

const leaseQuestion: Question = {
  reason: "Clients may still hold locks that were granted after the backup, with TTLs that it does not show.",
  placeholder: "--longest-ttl TIME",
  hint: "Replace TIME with the longest TTL that any client uses. If the old cluster and all its clients\n" +
    "have stopped, use --grant-now instead.",
  ask: Prompt.Select({
    message: "When may the new cluster grant locks?",
    choices: [
      { title: "After the longest TTL", value: false },
      { title: "Immediately: the old cluster and all its clients have stopped", value: true }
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
