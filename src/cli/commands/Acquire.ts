/**
 * `holdfast acquire`: acquires a lock for a script, in a session that outlives the command. The script must keep the
 * session alive with `holdfast renew`, or the session and its locks expire with the TTL.
 */
import { Effect, Option, Redacted, Schedule } from "effect"
import { Command, Flag } from "effect/cli"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Grant } from "../../api/LockEndpoints.ts"
import { SessionExpired } from "../../api/Problems.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { waitMillisMax } from "../../client/engine/AcquireRequestParams.ts"
import { heldMessage } from "../../client/LockErrorMessages.ts"
import { acquireWithin, problemOf, type RequestError } from "../../client/transport/HttpOperations.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { nameArgument, permitsFlag, sharedFlag, waitFlag } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { exportCommand } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { monotonicMillis, type Send, type SendError } from "../requests/Failover.ts"
import { nextSeq, ownerFlag, sessionFlag, sessionOf, withHttpClient } from "../requests/HttpRequests.ts"
import { labelFlag } from "../requests/LockClientSetup.ts"
import { codeOf, make as makeSignals } from "../run/Signals.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  shell: Flag.Boolean("shell").pipe(
    Flag.withDescription("Print shell variables: eval \"$(holdfast acquire NAME --shell)\""),
    Flag.withDefault(false)
  ),
  name: nameArgument,
  ttl: durationFlag("ttl").pipe(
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

type Options = Command.Command.Config.Infer<typeof flags>

export const acquire = Command.make("acquire", flags, (options) =>
  Effect.gen(function*() {
    yield* rejectUnusedFlags(options)
    const signals = yield* makeSignals
    // On a signal, a newly opened session is ended first, so that other clients need not wait for its TTL.
    const request = Effect.flatMap(
      signals.termination,
      (signal) => new ExitWith({ code: codeOf(signal), message: "", signal })
    )
    const taken = withHttpClient(options.nodes, options.name, (send) => acquireWithSession(send, options))
    const grant = yield* Effect.raceFirst(taken, request)
    const session = Redacted.value(grant.session)
    const text = options.shell ? exportCommand(grant, session) : textOf(grant, session)
    yield* show(options.json, { ...grant, session }, text)
  }).pipe(Effect.scoped)).pipe(Command.withDescription("Acquire a lock for a script"))

/** Rejects `--ttl` and `--label` for an existing session, where they would silently have no effect. */
const rejectUnusedFlags = ({ label, session, ttl }: Options): Effect.Effect<void, UsageError> => {
  const unused = [...(Option.isSome(ttl) ? ["--ttl"] : []), ...(label === "" ? [] : ["--label"])]
  if (Option.isNone(session) || unused.length === 0) return Effect.void
  const message = `${unused.join(" and ")} cannot be set here: the session in --session or HOLDFAST_SESSION has ` +
    "its own TTL and label. Unset that variable to open a new session"
  return Effect.fail(new UsageError({ message }))
}

const ttlMillisDefault = 15_000
/** The timeout for ending the session after a failed acquire. This is best effort: the session expires anyway. */
const endMillisMax = 2_000

const acquireWithSession = Effect.fnUntraced(function*(send: Send, options: Options) {
  // A node would interpret an empty ID as "not set".
  if (Option.contains(options.session, "")) return yield* new SessionExpired({})
  if (Option.isSome(options.session)) return yield* acquireIn(send, options, sessionOf(options.session.value))
  const { label } = options
  const payload = {
    ttlMs: Option.getOrElse(options.ttl, () => ttlMillisDefault),
    label: label === "" ? userLabel() : label
  }
  const { session } = yield* send((client) => client.sessions.open({ payload }))
  return yield* Effect.onError(
    acquireIn(send, options, session),
    () =>
      Effect.timeoutOption(
        Effect.ignore(send((client) => client.sessions.endGiven({ payload: { session } }))),
        endMillisMax
      )
  )
})

/** Renews the session while the acquire waits, and once more after the grant so that the full TTL remains. */
const acquireIn = (send: Send, options: Options, session: SessionId) => {
  const renew = send((client) => client.sessions.renewGiven({ payload: { session } }))
  const keepAlive = Effect.gen(function*() {
    const { ttlMs } = yield* renew
    return yield* Effect.andThen(Effect.repeat(renew, Schedule.spaced(ttlMs / 3)), Effect.never)
  })
  return Effect.gen(function*() {
    const isNow = Option.contains(options.wait, 0)
    const acquired = wait(send, options, session, yield* monotonicMillis)
    const grant = yield* isNow ? acquired : Effect.raceFirst(acquired, keepAlive)
    const { expiresInMs, ttlMs } = yield* renew
    return { ...grant, expiresInMs, ttlMs } satisfies Grant
  })
}

/** Acquires the lock, resending until `--wait` elapses because a node caps each wait. The queue position is kept. */
const wait = (
  send: Send,
  options: Options,
  session: SessionId,
  began: number
): Effect.Effect<Grant, RequestError | SendError> => {
  const { name, owner, permits, shared } = options
  const mode = shared ? "shared" : "exclusive"
  const until = began + Option.getOrElse(options.wait, () => Infinity)
  const request = (number: { readonly seq?: number }) =>
    send.waiting(Effect.fnUntraced(function*(client) {
      const left = until - (yield* monotonicMillis)
      const waitMs = Option.contains(options.wait, 0) ? 0 : Math.ceil(Math.max(1, Math.min(left, waitMillisMax)))
      const payload = { name, session, owner, permits, mode, waitMs, lockDelayMs: 0, ...number } as const
      return yield* acquireWithin(client, payload)
    }))
  return Effect.gen(function*() {
    const seq = yield* nextSeq
    // A long-lived session may have no capacity left to record the outcome of another `seq`.
    const response = Effect.catchIf(request({ seq }), isProblem("Overloaded"), () => request({}))
    return yield* Effect.catchIf(response, isProblem("WaitTimeout"), (error) =>
      Effect.flatMap(
        monotonicMillis,
        (now) =>
          now < until
            ? wait(send, options, session, began)
            : Effect.andThen(printHolder(send, name), Effect.fail(error))
      ))
  })
}

const queryMillisMax = 2_000

/** Prints the lock's holder, as `holdfast run` does. Prints nothing if the lock is now free or the query fails. */
const printHolder = (send: Send, name: string): Effect.Effect<void> =>
  send((client) => client.locks.getNamed({ query: { name, consistency: "linearizable" } })).pipe(
    Effect.timeout(queryMillisMax),
    Effect.filterOrFail(({ holders, lockDelayLeftMs }) => holders.length > 0 || lockDelayLeftMs > 0),
    Effect.flatMap((lock) => warn(escapeForTerminal(heldMessage(name, lock)))),
    Effect.ignore
  )

const isProblem = (tag: string) => (error: unknown): boolean => problemOf(error)?._tag === tag

const textOf = ({ expiresInMs, name, token }: Grant, session: string): string =>
  [
    `Acquired ${JSON.stringify(name)} with token ${token}. It expires in ${duration(expiresInMs)} unless renewed.`,
    `session ${session}`
  ].join("\n")
