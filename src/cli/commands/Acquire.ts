/**
 * `holdfast acquire`: acquires a lock for a script, in a session that outlives the command. The script must keep the
 * session alive with `holdfast renew`, or the session and its locks expire with the TTL.
 *
 * Steps that inherit `HOLDFAST_SESSION` share a session, so each acquire has its own owner. A node would otherwise take
 * the second step's acquire for a retry of the first, and give both the same grant.
 */
import { Effect, Option, Redacted, Schedule } from "effect"
import { Command, Flag } from "effect/cli"
import { randomBytes } from "node:crypto"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Grant } from "../../api/LockEndpoints.ts"
import { SessionExpired } from "../../api/Problems.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { waitMillisMax } from "../../client/engine/AcquireRequestParams.ts"
import { heldMessage } from "../../client/LockErrorMessages.ts"
import { acquireWithin, problemOf, type RequestError } from "../../client/transport/HttpOperations.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed, lost, usage } from "../ExitCodes.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { nameArgument, permitsFlag, sharedFlag, waitFlag } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { exportCommand } from "../output/ShellQuoting.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { monotonicMillis, type Send, type SendError } from "../requests/Failover.ts"
import { nextSeq, sessionFlag, sessionOf, withHttpClient } from "../requests/HttpRequests.ts"
import { labelFlag } from "../requests/LockClientSetup.ts"
import * as ScriptGrants from "../requests/ScriptGrants.ts"
import { codeOf, make as makeSignals } from "../run/Signals.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  shell: Flag.Boolean("shell").pipe(
    Flag.withDescription("Print shell variables: eval \"$(holdfast acquire NAME --ttl 10m --shell)\""),
    Flag.withDefault(false)
  ),
  name: nameArgument,
  ttl: durationFlag("ttl").pipe(
    Flag.withDescription(
      "How long the lock lasts without a renewal; required for a new session, and never shortens one"
    ),
    Flag.optional
  ),
  wait: waitFlag,
  shared: sharedFlag,
  permits: permitsFlag,
  session: sessionFlag.pipe(
    Flag.withDescription("The session that holds the lock (default: HOLDFAST_SESSION, or a new session)")
  ),
  owner: Flag.String("owner").pipe(
    Flag.withDescription("Acquires with the same session and owner share one grant (default: a new owner)"),
    Flag.withMetavar("text"),
    Flag.optional
  ),
  label: labelFlag
}

type Options = Omit<Command.Command.Config.Infer<typeof flags>, "owner"> & {
  readonly owner: string
  readonly isOwnerNew: boolean
  /** When the wait ends, on the monotonic clock. */
  readonly until: number
}

export const acquire = Command.make("acquire", flags, (given) =>
  Effect.gen(function*() {
    const owner = Option.getOrElse(given.owner, newOwner)
    if (Option.isNone(given.session) && Option.isNone(given.ttl)) return yield* ttlMissing
    const until = (yield* monotonicMillis) + Option.getOrElse(given.wait, () => Infinity)
    const options = { ...given, owner, isOwnerNew: Option.isNone(given.owner), until }
    const signals = yield* makeSignals
    // On a signal, a newly opened session is ended first, so that other clients need not wait for its TTL.
    const request = Effect.flatMap(
      signals.termination,
      (signal) => new ExitWith({ code: codeOf(signal), message: "", signal })
    )
    const taken = withHttpClient(options.nodes, options.name, (send) => acquireWithSession(send, options), options.wait)
    const { earlier, grant } = yield* Effect.raceFirst(taken, request)
    const session = Redacted.value(grant.session)
    const record = ScriptGrants.add(earlier, grant.name, grant.token)
    const text = options.shell ? exportCommand(grant, session, record) : textOf(grant, session)
    yield* show(options.json, { ...grant, session }, text)
  }).pipe(Effect.scoped)).pipe(Command.withDescription("Acquire a lock for a script"))

/** Has the form of the library's owners, which the dashboard does not display. */
const newOwner = (): string => randomBytes(6).toString("hex").replace(/^.{5}/, "$&-")

const ttlMissing = new ExitWith({
  code: usage,
  message: "a new session needs --ttl, such as --ttl 10m: nothing renews the lock, so the TTL must outlast the work"
})

/** The timeout for cleaning up after a failed acquire. This is best effort: the session expires anyway. */
const cleanupMillisMax = 2_000

const bestEffort = <A, E>(request: Effect.Effect<A, E>) =>
  Effect.timeoutOption(Effect.ignore(request), cleanupMillisMax)

/** Returns the grant, and the earlier grants of its session that the script has not released. */
const acquireWithSession = Effect.fnUntraced(function*(send: Send, options: Options) {
  if (Option.isNone(options.session)) return yield* acquireInNewSession(send, options)
  // A node would interpret an empty ID as "not set".
  if (options.session.value === "") return yield* new SessionExpired({})
  const session = sessionOf(options.session.value)
  const record = ScriptGrants.of(session)
  const isLive = yield* send((client) => client.sessions.renewGiven({ payload: { session } })).pipe(
    Effect.as(true),
    Effect.catchIf((error) => record.isComplete && isProblem("SessionExpired")(error), () => Effect.succeed(false))
  )
  const earlier = yield* ScriptGrants.withoutReleased(send, record, isLive ? "live" : "ended")
  if (isLive) {
    yield* ScriptGrants.withdrawUnsettled(send, session, record)
    return { grant: yield* acquireInInherited(send, options, session), earlier }
  }
  if (earlier.grants.length === 0) return yield* acquireInNewSession(send, options)
  const names = earlier.grants.map(({ name }) => JSON.stringify(name)).join(", ")
  const message = `the session has ended, and the cluster's history shows no release of ${names}`
  return yield* new ExitWith({ code: lost, message: escapeForTerminal(message) })
})

/** The session outlives a failure, so the script must remember an acquire whose outcome is unknown. */
const acquireInInherited = Effect.fnUntraced(function*(send: Send, options: Options, session: SessionId) {
  const { isOwnerNew, name, owner, permits, shared } = options
  const inFlight = yield* ScriptGrants.InFlight
  if (isOwnerNew) inFlight.acquire = { name, owner, permits, mode: shared ? "shared" : "exclusive" }
  return yield* Effect.tapError(acquireIn(send, options, session), (error) =>
    Effect.sync(() => {
      if (isProblem("LockHeld")(error) || isProblem("WaitTimeout")(error)) inFlight.acquire = undefined
    }))
})

const acquireInNewSession = Effect.fnUntraced(function*(send: Send, options: Options) {
  const { label, ttl } = options
  if (Option.isNone(ttl)) return yield* ttlMissing
  const payload = { ttlMs: ttl.value, label: label === "" ? userLabel() : label }
  const { session } = yield* send((client) => client.sessions.open({ payload }))
  const grant = yield* Effect.onError(
    acquireIn(send, options, session),
    () => bestEffort(send((client) => client.sessions.endGiven({ payload: { session } })))
  )
  return { grant, earlier: ScriptGrants.empty(session) }
})

/** Renews the session while the acquire waits, and once more after the grant so that the full TTL remains. */
const acquireIn = Effect.fnUntraced(function*(send: Send, options: Options, session: SessionId) {
  const renew = send((client) => client.sessions.renewGiven({ payload: { session } }))
  const keepAlive = Effect.gen(function*() {
    const { ttlMs } = yield* renew
    return yield* Effect.andThen(Effect.repeat(renew, Schedule.spaced(ttlMs / 3)), Effect.never)
  })
  const acquired = wait(send, options, session)
  const grant = yield* Option.contains(options.wait, 0) ? acquired : Effect.raceFirst(acquired, keepAlive)
  const { name, token } = grant
  const wanted = Option.getOrElse(options.ttl, () => 0)
  const { expiresInMs, ttlMs } = yield* renew.pipe(
    Effect.filterOrElse(({ ttlMs }) => ttlMs >= wanted, () => raiseTtl(send, session, wanted)),
    // The script will not learn the token. With `--owner`, an earlier acquire may still use the grant.
    Effect.onError(() =>
      options.isOwnerNew
        ? bestEffort(send((client) => client.locks.releaseNamed({ payload: { name, session, token } })))
        : Effect.void
    )
  )
  return { ...grant, expiresInMs, ttlMs } satisfies Grant
})

/** Must follow the grant: a session with several grants keeps the longer TTL, so concurrent steps cannot lower it. */
const raiseTtl = (send: Send, session: SessionId, ttlMs: number) =>
  Effect.filterOrFail(
    send((client) => client.sessions.renewGiven({ payload: { session, ttlMs } })),
    (renewed) => renewed.ttlMs >= ttlMs,
    () => new ExitWith({ code: failed, message: "the session is being revoked, so --ttl cannot extend it" })
  )

/** Acquires the lock, resending until `--wait` elapses because a node caps each wait. The queue position is kept. */
const wait = (
  send: Send,
  options: Options,
  session: SessionId
): Effect.Effect<Grant, RequestError | SendError> => {
  const { name, owner, permits, shared, until } = options
  const mode = shared ? "shared" : "exclusive"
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
            ? wait(send, options, session)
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
