/**
 * `holdfast free`: force-releases a lock, such as one held by a killed pipeline or a hung job.
 *
 * The holder receives a revocation notice and a grace period. If its client does not support notices, its entire
 * session is revoked, so the command asks for confirmation before it ends other locks.
 */
import { Effect, Option } from "effect"
import { Command, Flag, Prompt } from "effect/cli"
import type { Freed } from "../../api/LockEndpoints.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { tokenToFree } from "../../client/ForceRelease.ts"
import { notHeldMessage } from "../../client/LockErrorMessages.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { lost } from "../ExitCodes.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { expectedToken, failureOf, parseToken, withHttpClient } from "../requests/HttpRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  within: durationFlag("within").pipe(
    Flag.withDescription("Grace period in which the holder can release the lock (default 30s)"),
    Flag.withDefault(30_000)
  ),
  now: Flag.Boolean("now").pipe(
    Flag.withDescription("End the grant immediately; only the fencing token then protects the resource"),
    Flag.withDefault(false)
  ),
  token: Flag.String("token").pipe(
    Flag.withDescription("The grant's fencing token, if the lock has several holders"),
    Flag.withMetavar("number"),
    Flag.filterMap(parseToken, expectedToken),
    Flag.optional
  ),
  reason: Flag.String("reason").pipe(
    Flag.withDescription("A reason, which is shown to the holder"),
    Flag.withMetavar("text"),
    Flag.optional
  ),
  session: Flag.Boolean("session").pipe(
    Flag.withDescription("Force-release all locks in the holder's session"),
    Flag.withDefault(false)
  ),
  yes: Flag.Boolean("yes").pipe(
    Flag.withDescription("Do not ask for confirmation if other locks would also end"),
    Flag.withDefault(false)
  )
}

export const free = Command.make(
  "free",
  flags,
  Effect.fnUntraced(function*({ json, name, nodes, now, reason, session, token, within, yes }) {
    if (!now && within === 0) return yield* new UsageError({ message: "use --now to end the grant immediately" })
    const target = Option.isSome(token)
      ? token.value
      : yield* Effect.mapError(tokenToFree(yield* read(nodes, name)), (error) => failureOf(name, error))
    const payload = {
      withinMs: now ? 0 : within,
      label: userLabel(),
      scope: session ? "session" as const : "lock" as const,
      token: target,
      ...Option.match(reason, { onNone: () => ({}), onSome: (reason) => ({ reason }) })
    }
    const post = (more: { readonly dryRun?: true }) =>
      Effect.mapError(
        withHttpClient(
          nodes,
          name,
          (send) => send(({ locks }) => locks.freeNamed({ payload: { name, ...payload, ...more } }))
        ),
        (error) => error instanceof ExitWith && error.code === lost ? notHeld(name, token) : error
      )
    // For compatibility, a script that passes --now does not need --yes. The result lists the other locks that ended.
    const isConfirmed = yes || (now && !session && !process.stdin.isTTY)
    const { alsoEnds } = isConfirmed ? { alsoEnds: [] } : yield* post({ dryRun: true })
    if (alsoEnds.length > 0 && !(yield* confirm(alsoEnds))) return
    const remainingLease = now ? yield* leaseOf(nodes, name, target) : null
    const freed = yield* post({})
    yield* show(json, freed, textOf(name, freed, remainingLease))
  })
).pipe(Command.withDescription("Force-release a lock"))

const notHeld = (name: string, token: Option.Option<number>) =>
  new ExitWith({ code: lost, message: notHeldMessage(name, Option.getOrUndefined(token)) })

const namesOf = (locks: Freed["alsoEnds"]): string =>
  locks.map((name) => name === null ? "another lock" : JSON.stringify(name)).join(", ")

/** Asks the user to confirm that the holder's other locks will also end. Fails if stdin is not a terminal. */
const confirm = (alsoEnds: Freed["alsoEnds"]): Effect.Effect<boolean, UsageError, Prompt.Environment> => {
  const others = namesOf(alsoEnds)
  if (process.stdin.isTTY) {
    const message = `The holder's client does not support revoking a single lock. This also ends ${others}. Continue?`
    return Effect.orElseSucceed(Prompt.run(Prompt.Confirm({ message, initial: false })), () => false)
  }
  return Effect.fail(new UsageError({ message: `this also ends ${others}: use --yes to confirm` }))
}

const read = (nodes: Option.Option<string>, name: string) => {
  const query = { name, consistency: "linearizable" } as const
  return withHttpClient(nodes, name, (send) => send(({ locks }) => locks.getNamed({ query })))
}

/** Describes how long the holder may still believe that it holds the lock. Null if the holder has finished its work. */
const leaseOf = (nodes: Option.Option<string>, name: string, token: number) =>
  Effect.map(
    read(nodes, name),
    ({ holders }) => {
      const targets = holders.filter((holder) => holder.token === token)
      if (targets.length > 0 && targets.every(({ kept }) => kept)) return null
      return targets.some(({ expires }) => expires === "never")
        ? "indefinitely"
        : `for ${duration(Math.max(0, ...targets.map(({ expiresInMs }) => expiresInMs)))}`
    }
  )

/** Formats the result. Without `--now`, a lock is freed immediately only if its holder has finished its work. */
const textOf = (name: string, { alsoEnds, endsInMs }: Freed, remainingLease: string | null): string => {
  const lock = JSON.stringify(name)
  const others = alsoEnds.length === 0 ? "" : ` The holder also loses these locks: ${namesOf(alsoEnds)}.`
  if (endsInMs > 0) return `Force-releasing ${lock}: its holder keeps it for at most ${duration(endsInMs)}.${others}`
  return remainingLease === null
    ? `Force-released ${lock}. Its holder had already finished.${others}`
    : `Force-released ${lock}. Its holder may believe that it still holds the lock ${remainingLease}.${others}`
}
