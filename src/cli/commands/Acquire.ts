/**
 * `holdfast acquire`: acquires a lock for a script, in a session that outlives the command. The script must keep the
 * session alive with `holdfast renew`, or the session and its locks expire with the TTL.
 */
import { Effect, Option, Redacted, Schedule } from "effect"
import { Command, Flag } from "effect/cli"
import type { SessionId } from "../../api/Fields.ts"
import type { Grant } from "../../api/Locks.ts"
import { SessionExpired } from "../../api/Problems.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { waitMillisMax } from "../../client/engine/AcquireRequest.ts"
import { heldMessage } from "../../client/LockMessages.ts"
import { acquireWithin, problemOf } from "../../client/transport/HttpOperations.ts"
import { endSession, probeVersion, renewSession } from "../../older/client/HttpSessions.ts"
import { ExitWith, WrongCall } from "../CommandErrors.ts"
import { spanFlag } from "../flags/DurationFlag.ts"
import { nameArgument, permitsFlag, sharedFlag, waitFlag } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { setting } from "../output/ShellOutput.ts"
import { harmless } from "../output/TerminalEscape.ts"
import { type Ask, monotonicMillis } from "../requests/Failover.ts"
import { askHttp, nextSeq, ownerFlag, sessionFlag, sessionOf } from "../requests/HttpRequests.ts"
import { labelFlag } from "../requests/LockClient.ts"
import { codeOf, make as makeSignals } from "../run/Signals.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  shell: Flag.Boolean("shell").pipe(
    Flag.withDescription("Print shell variables: eval \"$(holdfast acquire NAME --shell)\""),
    Flag.withDefault(false)
  ),
  name: nameArgument,
  ttl: spanFlag("ttl").pipe(
    Flag.withDescription("TTL of a new session: how long it lasts without a renewal (default 15s)"),
    Flag.optional
  ),
  wait: waitFlag,
  shared: sharedFlag,
  permits: permitsFlag,
  session: sessionFlag.pipe(
    Flag.withDescription("The session that holds the lock (default: HOLDFAST_SESSION, or a new session)")
  ),
  owner: ownerFlag,
  label: labelFlag
}

type Given = Command.Command.Config.Infer<typeof flags>

export const acquire = Command.make("acquire", flags, (given) =>
  Effect.gen(function*() {
    yield* refuseIdle(given)
    const signals = yield* makeSignals
    // On a signal, a newly opened session is ended first, so that other clients need not wait for its TTL.
    const asked = Effect.flatMap(
      signals.asksToEnd,
      (signal) => new ExitWith({ code: codeOf(signal), message: "", signal })
    )
    const taken = askHttp(given.nodes, given.name, (ask) => take(ask, given))
    const grant = yield* Effect.raceFirst(taken, asked)
    const session = Redacted.value(grant.session)
    const text = given.shell ? setting(grant, session) : textOf(grant, session)
    yield* show(given.json, { ...grant, session }, text)
  }).pipe(Effect.scoped)).pipe(Command.withDescription("Acquire a lock for a script"))

/** An existing session has its own TTL and label, so silently accepting these flags would mislead the user. */
const refuseIdle = ({ label, session, ttl }: Given): Effect.Effect<void, WrongCall> => {
  const idle = [...(Option.isSome(ttl) ? ["--ttl"] : []), ...(label === "" ? [] : ["--label"])]
  if (Option.isNone(session) || idle.length === 0) return Effect.void
  const message = `${idle.join(" and ")} cannot be set here: the session in --session or HOLDFAST_SESSION has ` +
    "its own TTL and label. Unset that variable to open a new session"
  return Effect.fail(new WrongCall({ message }))
}

const ttlMillisDefault = 15_000
/** Ending the session is best effort: it expires with its TTL anyway. */
const endMillisMax = 2_000

const take = Effect.fnUntraced(function*(ask: Ask, given: Given) {
  // A node would interpret an empty ID as "not set".
  if (Option.contains(given.session, "")) return yield* new SessionExpired({})
  if (Option.isSome(given.session)) return yield* acquireIn(ask, given, sessionOf(given.session.value))
  const { label } = given
  const payload = {
    ttlMs: Option.getOrElse(given.ttl, () => ttlMillisDefault),
    label: label === "" ? userLabel() : label
  }
  const { session } = yield* ask((client) => client.sessions.open({ payload }))
  return yield* Effect.onError(
    acquireIn(ask, given, session),
    () =>
      Effect.timeoutOption(
        Effect.ignore(ask((client) => Effect.flatMap(probeVersion(client), (node) => endSession(node, session)))),
        endMillisMax
      )
  )
})

/** Renews the session while the acquire waits, and once more after the grant so that the full TTL remains. */
const acquireIn = (ask: Ask, given: Given, session: SessionId) => {
  const renew = ask((client) => Effect.flatMap(probeVersion(client), (node) => renewSession(node, session)))
  const kept = Effect.gen(function*() {
    const { ttlMs } = yield* renew
    return yield* Effect.andThen(Effect.repeat(renew, Schedule.spaced(ttlMs / 3)), Effect.never)
  })
  return Effect.gen(function*() {
    const isNow = Option.contains(given.wait, 0)
    const acquired = wait(ask, given, session, yield* monotonicMillis)
    const grant = yield* isNow ? acquired : Effect.raceFirst(acquired, kept)
    const { expiresInMs, ttlMs } = yield* renew
    return { ...grant, expiresInMs, ttlMs } satisfies Grant
  })
}

/** Repeats the request until `--wait` has elapsed, because a node may cap a single wait. The queue position is kept. */
const wait = (ask: Ask, given: Given, session: SessionId, began: number): Effect.Effect<Grant, unknown> => {
  const { name, owner, permits, shared } = given
  const mode = shared ? "shared" : "exclusive"
  const until = began + Option.getOrElse(given.wait, () => Infinity)
  const asked = (number: { readonly seq?: number }) =>
    ask.waiting(Effect.fnUntraced(function*(client) {
      const left = until - (yield* monotonicMillis)
      const waitMs = Option.contains(given.wait, 0) ? 0 : Math.ceil(Math.max(1, Math.min(left, waitMillisMax)))
      const payload = { session, owner, permits, mode, waitMs, lockDelayMs: 0, ...number } as const
      return yield* acquireWithin(client, name, payload)
    }))
  return Effect.gen(function*() {
    const seq = yield* nextSeq
    // A long-lived session may have no capacity left to record the outcome of another `seq`.
    const answered = Effect.catchIf(asked({ seq }), isProblem("Overloaded"), () => asked({}))
    return yield* Effect.catchIf(answered, isProblem("WaitTimeout"), (error) =>
      Effect.flatMap(
        monotonicMillis,
        (now) =>
          now < until
            ? wait(ask, given, session, began)
            : Effect.andThen(sayWhoHolds(ask, name), Effect.fail(error))
      ))
  })
}

const lookMillisMax = 2_000

/** Prints the holder, as `run` does. Prints nothing if the lock is free by now or the query fails. */
const sayWhoHolds = (ask: Ask, name: string): Effect.Effect<void> =>
  ask((client) => client.locks.getNamed({ query: { name, consistency: "linearizable" } })).pipe(
    Effect.timeout(lookMillisMax),
    Effect.filterOrFail(({ holders, lockDelayLeftMs }) => holders.length > 0 || lockDelayLeftMs > 0),
    Effect.flatMap((lock) => warn(harmless(heldMessage(name, lock)))),
    Effect.ignore
  )

const isProblem = (tag: string) => (error: unknown): boolean => problemOf(error)?._tag === tag

const textOf = ({ expiresInMs, name, token }: Grant, session: string): string =>
  [
    `Acquired ${JSON.stringify(name)} with token ${token}. It expires in ${duration(expiresInMs)} unless renewed.`,
    `session ${session}`
  ].join("\n")
