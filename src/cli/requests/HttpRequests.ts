/**
 * Sends a command's requests to the HTTP API, with failover, and maps each kind of failure to an exit code. A lock
 * acquired this way outlives the command, so the calling script must renew the session before its TTL expires.
 */
import { Config, Effect, Option, Random, Redacted, Schema } from "effect"
import { Flag } from "effect/cli"
import { HttpClient } from "effect/http"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { NoLeader, SessionExpired } from "../../api/Problems.ts"
import { connectToAny } from "../../client/AdminClient.ts"
import type { CredentialsError } from "../../client/ClientErrors.ts"
import { userLabel } from "../../client/DefaultLabel.ts"
import { invalidName, isName } from "../../client/LockOptionsValidation.ts"
import { describeCredentialsError } from "../../client/transport/ConnectionErrorHints.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { expandNodes } from "../../client/transport/DnsDiscovery.ts"
import { makeApiClient, problemOf } from "../../client/transport/HttpOperations.ts"
import { version } from "../../config/ReleaseVersion.ts"
import * as ServerVerifyingHttpClient from "../../net/ServerVerifyingHttpClient.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { failed, lost, noCluster, notInTime } from "../ExitCodes.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { makeFailover, type Send } from "./Failover.ts"
import { acquireFailure, checkForRestore, overloadMessage } from "./LockClientSetup.ts"
import { awaitCluster } from "./Reachability.ts"

export const sessionFlag = Flag.String("session").pipe(
  Flag.withDescription(
    "The session ID (default: HOLDFAST_SESSION, which is hidden from other users of the machine)"
  ),
  Flag.withMetavar("id"),
  Flag.withFallbackConfig(Config.String("HOLDFAST_SESSION")),
  Flag.optional
)

const isToken = Schema.is(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })))

export const parseToken = (text: string): Option.Option<number> => {
  const token = /^\d+$/.test(text) ? Number(text) : 0
  return isToken(token) ? Option.some(token) : Option.none()
}

export const expectedToken = () => "a fencing token, a whole number above 0"

export const sessionOf = (id: string): SessionId => Redacted.make(id)

/**
 * Runs `use` with an HTTP client that fails over between nodes. `name` is the lock being requested, if any, and `wait`
 * is how long to wait for the first reachable node.
 */
export const withHttpClient = Effect.fnUntraced(function*<A, E>(
  nodes: Option.Option<string>,
  name: string | null,
  use: (send: Send) => Effect.Effect<A, E>,
  wait: Option.Option<number> = Option.none()
) {
  if (name !== null && !isName(name)) return yield* Effect.fail(invalidName)
  const given = yield* resolveNodes(nodes, process.env)
  const connect = Effect.flatMap(
    expandNodes(given),
    (addresses) => Effect.map(makeFailover(addresses, firstOverHttp), (send) => ({ addresses, send }))
  )
  const { addresses, send } = yield* awaitCluster(connect, wait)
  return yield* checkForRestore(addresses, Effect.mapError(use(send), (error) => failureOf(name ?? "", error)))
})

const firstOverHttp = (addresses: ReadonlyArray<HostAndPort>) =>
  Effect.scoped(Effect.gen(function*() {
    const { address, status } = yield* connectToAny(addresses)
    const http = status.members.find(({ self }) => self)?.http
    return {
      at: addresses.find((one) => formatAddress(one) === address)!,
      client: yield* makeApiClient(yield* urlOf(http), Effect.sync(identity), directHttp)
    }
  }))

/** Names the CLI in `holdfast clients`. A random ID would list every command of a script as another client. */
const identity = () => ({
  "holdfast-client": String(new URLSearchParams({ library: "holdfast-cli", version, label: userLabel() }))
})

/** Returns the base URL of a node's HTTP API. It uses HTTPS if there are credentials, which require TLS. */
export const urlOf = (http: string | null | undefined): Effect.Effect<string, CredentialsError> =>
  Effect.map(
    Effect.flatten(CurrentCredentials),
    (credentials) => `${credentials.length === 0 ? "http" : "https"}://${http}`
  )

/** The lowest request sequence number. It exceeds those of any client that counts its requests in the same session. */
const seqMin = 2 ** 52

/**
 * Generates a request sequence number, which lets the cluster discard a late duplicate. The number is random because
 * the commands in a script share no state, and may run on machines whose clocks differ.
 */
export const nextSeq = Effect.map(Random.next, (share) => seqMin + Math.floor(share * seqMin))

export const requireSession = (session: Option.Option<string>): Effect.Effect<SessionId, UsageError> =>
  Effect.map(required("session", session), sessionOf)

export const requireToken = (token: Option.Option<number>): Effect.Effect<number, UsageError> =>
  required("token", token)

const required = <A>(what: "session" | "token", value: Option.Option<A>): Effect.Effect<A, UsageError> =>
  Effect.mapError(Effect.fromOption(value), () =>
    new UsageError({
      message: `no ${what} given: use --${what} or set HOLDFAST_${what.toUpperCase()}, as ` +
        "`holdfast acquire --shell` does"
    }))

/** Whether a `NoLeader` error came from a write. Only then does the message need to say that nothing changed. */
const isForWrite = ({ detail }: NoLeader): boolean => detail === new NoLeader({}).detail

/** Maps the failure of any request, whether or not it concerns a lock, to a message and an exit code. */
export const failureOf = (name: string, error: unknown) => {
  if (error instanceof ExitWith) return error
  const credentialsProblem = describeCredentialsError(error)
  if (credentialsProblem !== null) {
    return new ExitWith({ code: noCluster, message: `the node ${credentialsProblem}. Nothing was changed` })
  }
  const problem = problemOf(error)
  if (problem === null || problem._tag === "OutcomeUnknown") {
    return new ExitWith({ code: noCluster, message: "the outcome is unknown; the request may have taken effect" })
  }
  switch (problem._tag) {
    case "NoLeader":
      return new ExitWith({
        code: noCluster,
        message: `the cluster has no leader: see holdfast status${isForWrite(problem) ? ". Nothing was changed" : ""}`
      })
    case "Overloaded":
      return new ExitWith({ code: notInTime, message: overloadMessage(problem) })
    case "NotHolder":
      return new ExitWith({
        code: lost,
        message: `${JSON.stringify(name)} is not held by this session with this token; nothing was released`
      })
    case "SessionExpired":
      return new ExitWith({
        code: lost,
        message: problem.detail === new SessionExpired({}).detail
          ? "the session has ended, and all its locks are lost"
          : escapeForTerminal(problem.detail)
      })
    case "AlreadyDone":
    case "RequestStale":
      return new ExitWith({ code: failed, message: problem.detail })
    default:
      return acquireFailure(name)(problem)
  }
}

/** An HTTP client that connects directly to a node, as RPC does. `fetch` might use the proxy in HTTP_PROXY instead. */
const directHttp = HttpClient.layerMergedContext(ServerVerifyingHttpClient.make())
