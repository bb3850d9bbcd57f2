/**
 * `holdfast free`: takes a lock back from its holder, such as a pipeline that was killed or a job that hangs.
 *
 * The holder gets a notice and has time to release the lock. If its client does not understand notices, its whole
 * session is taken back. So the command asks before it ends other locks.
 */
import { Effect, Option } from "effect"
import { Command, Flag, Prompt } from "effect/cli"
import type { Freed } from "../../api/Locks.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { notHeldMessage } from "../../client/LockMessages.ts"
import { ExitWith, WrongCall } from "../CommandErrors.ts"
import { lost } from "../ExitCodes.ts"
import { spanFlag } from "../flags/DurationFlag.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { askHttp, parseToken, tokenWords } from "../requests/HttpRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  within: spanFlag("within").pipe(
    Flag.withDescription("How long the holder has to release the lock"),
    Flag.withDefault(30_000)
  ),
  now: Flag.Boolean("now").pipe(
    Flag.withDescription("End the grant at once: then only the fencing token protects the resource"),
    Flag.withDefault(false)
  ),
  token: Flag.String("token").pipe(
    Flag.withDescription("The fencing token of the grant, if several hold the lock"),
    Flag.withMetavar("number"),
    Flag.filterMap(parseToken, tokenWords),
    Flag.optional
  ),
  reason: Flag.String("reason").pipe(
    Flag.withDescription("Why, for the holder to read"),
    Flag.withMetavar("text"),
    Flag.optional
  ),
  session: Flag.Boolean("session").pipe(
    Flag.withDescription("Take back all locks of the holder's session"),
    Flag.withDefault(false)
  ),
  yes: Flag.Boolean("yes").pipe(
    Flag.withDescription("Do not ask for confirmation if other locks end as well"),
    Flag.withDefault(false)
  )
}

export const free = Command.make(
  "free",
  flags,
  Effect.fnUntraced(function*({ json, name, nodes, now, reason, session, token, within, yes }) {
    if (!now && within === 0) return yield* new WrongCall({ message: "to end the grant at once, say --now" })
    const payload = {
      withinMs: now ? 0 : within,
      label: userLabel(),
      scope: session ? "session" as const : "lock" as const,
      ...Option.match(token, { onNone: () => ({}), onSome: (token) => ({ token }) }),
      ...Option.match(reason, { onNone: () => ({}), onSome: (reason) => ({ reason }) })
    }
    const post = (more: { readonly dryRun?: true }) =>
      Effect.mapError(
        askHttp(nodes, name, (ask) => ask(({ locks }) => locks.freeNamed({ payload: { name, ...payload, ...more } }))),
        (error) => error instanceof ExitWith && error.code === lost ? notHeld(name, token) : error
      )
    // A script that passes --now has never needed --yes. The result lists the other locks that ended.
    const isConfirmed = yes || (now && !session && !process.stdin.isTTY)
    const { alsoEnds } = isConfirmed ? { alsoEnds: [] } : yield* post({ dryRun: true })
    if (alsoEnds.length > 0 && !(yield* isMeant(alsoEnds))) return
    const believes = now ? yield* leaseOf(nodes, name, token) : null
    const freed = yield* post({})
    yield* show(json, freed, textOf(name, freed, believes))
  })
).pipe(Command.withDescription("Take a lock back from its holder"))

const notHeld = (name: string, token: Option.Option<number>) =>
  new ExitWith({ code: lost, message: notHeldMessage(name, Option.getOrUndefined(token)) })

const namesOf = (locks: Freed["alsoEnds"]): string =>
  locks.map((name) => name === null ? "another lock" : JSON.stringify(name)).join(", ")

/** Only a person at a terminal can be asked. */
const isMeant = (alsoEnds: Freed["alsoEnds"]): Effect.Effect<boolean, WrongCall, Prompt.Environment> => {
  const others = namesOf(alsoEnds)
  if (process.stdin.isTTY) {
    const message = `The holder's client cannot be notified of a single lock. This also ends ${others}. Go on?`
    return Effect.orElseSucceed(Prompt.run(Prompt.Confirm({ message, initial: false })), () => false)
  }
  return Effect.fail(new WrongCall({ message: `this also ends ${others}: say --yes if that is meant` }))
}

/** For how long the holder may still believe that it holds the lock; null if its work has ended. */
const leaseOf = (nodes: Option.Option<string>, name: string, token: Option.Option<number>) =>
  Effect.map(
    askHttp(nodes, name, (ask) => ask(({ locks }) => locks.getNamed({ query: { name, consistency: "linearizable" } }))),
    ({ holders }) => {
      const meant = holders.filter((holder) => Option.isNone(token) || holder.token === token.value)
      if (meant.length > 0 && meant.every(({ kept }) => kept)) return null
      return meant.some(({ expires }) => expires === "never")
        ? "ever"
        : duration(Math.max(0, ...meant.map(({ expiresInMs }) => expiresInMs)))
    }
  )

/** Without `--now` only a lock ends at once whose work has ended. */
const textOf = (name: string, { alsoEnds, endsInMs }: Freed, believesFor: string | null): string => {
  const lock = JSON.stringify(name)
  const others = alsoEnds.length === 0 ? "" : ` These locks of the holder end too: ${namesOf(alsoEnds)}.`
  if (endsInMs > 0) return `${lock} is taken back: its holder has it for ${duration(endsInMs)} at most.${others}`
  return believesFor === null
    ? `${lock} is taken back. Its work had ended, and nobody relies on it.${others}`
    : `${lock} is taken back. Its holder may believe for ${believesFor} that it still holds.${others}`
}
