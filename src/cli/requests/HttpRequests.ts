/**
 * The operations of the HTTP API for scripts. Each request goes to one node after the other until one knows the
 * outcome, and each kind of failure has its own exit code. A lock outlives the command that acquired it, so the
 * script has to renew the session: otherwise that ends with its TTL.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Config, Effect, Layer, Option, Random, Redacted, Schema } from "effect"
import { Flag } from "effect/cli"
import type { HttpClient } from "effect/http"
import { Agent } from "node:http"
import { Agent as SecureAgent } from "node:https"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import type { SessionId } from "../../api/Fields.ts"
import { NoLeader, SessionExpired } from "../../api/Problems.ts"
import { connectToAny } from "../../client/AdminClient.ts"
import type { CredentialsError } from "../../client/ClientErrors.ts"
import { invalidName, isName } from "../../client/LockOptions.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { describeCredentialsError } from "../../client/transport/HttpErrors.ts"
import { makeApiClient, problemOf } from "../../client/transport/HttpOperations.ts"
import { expandNodes } from "../../client/transport/NodeResolution.ts"
import { ExitWith, WrongCall } from "../CommandErrors.ts"
import { failed, lost, noCluster, notInTime } from "../ExitCodes.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"
import { harmless } from "../output/TerminalEscape.ts"
import { type Ask, makeAsk } from "./Failover.ts"
import { checkForRestore, overloadOf, refusalOf } from "./LockClient.ts"

export const sessionFlag = Flag.String("session").pipe(
  Flag.withDescription(
    "The session (default: the variable HOLDFAST_SESSION, which other users of the machine cannot see)"
  ),
  Flag.withMetavar("id"),
  Flag.withFallbackConfig(Config.String("HOLDFAST_SESSION")),
  Flag.optional
)

export const ownerFlag = Flag.String("owner").pipe(
  Flag.withDescription("Tells the holders of one session apart (default: empty)"),
  Flag.withMetavar("text"),
  Flag.withDefault("")
)

const isToken = Schema.is(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })))

export const parseToken = (text: string): Option.Option<number> => {
  const token = /^\d+$/.test(text) ? Number(text) : 0
  return isToken(token) ? Option.some(token) : Option.none()
}

export const tokenWords = () => "a fencing token, a whole number above 0"

export const tokenFlag = Flag.String("token").pipe(
  Flag.withDescription("The fencing token of the grant (default: the variable HOLDFAST_TOKEN)"),
  Flag.withMetavar("number"),
  Flag.withFallbackConfig(Config.String("HOLDFAST_TOKEN")),
  Flag.filterMap(parseToken, tokenWords),
  Flag.optional
)

export const sessionOf = (id: string): SessionId => Redacted.make(id)

/**
 * Sends a request to the nodes over HTTP, starting with the first that answers. `name` is the lock that it is about,
 * if any.
 */
export const askHttp = Effect.fnUntraced(function*<A>(
  nodes: Option.Option<string>,
  name: string | null,
  use: (ask: Ask) => Effect.Effect<A, unknown>
) {
  if (name !== null && !isName(name)) return yield* Effect.fail(invalidName)
  const addresses = yield* expandNodes(yield* resolveNodes(nodes, process.env))
  const ask = yield* makeAsk(addresses, firstOverHttp)
  return yield* checkForRestore(addresses, Effect.mapError(use(ask), (error) => failureOf(name ?? "", error)))
})

const firstOverHttp = (addresses: ReadonlyArray<HostAndPort>) =>
  Effect.scoped(Effect.gen(function*() {
    const { address, status } = yield* connectToAny(addresses)
    const http = status.members.find(({ self }) => self)?.http
    return {
      at: addresses.find((one) => formatAddress(one) === address)!,
      client: yield* makeApiClient(yield* urlOf(http), Effect.succeed({}), directHttp)
    }
  }))

/** The base URL of a node's HTTP. A key is shown only over an encrypted connection. */
export const urlOf = (http: string | null | undefined): Effect.Effect<string, CredentialsError> =>
  Effect.map(Effect.flatten(CurrentCredentials), (proofs) => `${proofs.length === 0 ? "http" : "https"}://${http}`)

/** Above the numbers of scripts of earlier releases, which came from the clock and may be used in the same session. */
const seqMin = 2 ** 52

/**
 * A number for a request, so that a late copy does nothing. The commands of a script do not know each other, and the
 * clocks of their machines differ, so the numbers are random.
 */
export const nextSeq = Effect.map(Random.next, (share) => seqMin + Math.floor(share * seqMin))

/** Fails if no session is given. */
export const givenSession = (session: Option.Option<string>): Effect.Effect<SessionId, WrongCall> =>
  Effect.map(given("session", session), sessionOf)

/** Fails if no token is given. */
export const givenToken = (token: Option.Option<number>): Effect.Effect<number, WrongCall> => given("token", token)

const given = <A>(what: "session" | "token", value: Option.Option<A>): Effect.Effect<A, WrongCall> =>
  Effect.mapError(Effect.fromOption(value), () =>
    new WrongCall({
      message: `which ${what}? Give it with --${what}, or in the variable HOLDFAST_${what.toUpperCase()} as ` +
        "`holdfast acquire --shell` sets it"
    }))

/** A read has other words, because it does nothing anyway. */
const isOfChange = ({ detail }: NoLeader): boolean => detail === new NoLeader({}).detail

/** The failure of any request, also of those that are not about locks. */
export const failureOf = (name: string, error: unknown) => {
  if (error instanceof ExitWith) return error
  const unproven = describeCredentialsError(error)
  if (unproven !== null) return new ExitWith({ code: noCluster, message: `the node ${unproven}. Nothing was done` })
  const problem = problemOf(error)
  if (problem === null || problem._tag === "OutcomeUnknown") {
    return new ExitWith({ code: noCluster, message: "no node knows the outcome; the request may have been done" })
  }
  switch (problem._tag) {
    case "NoLeader":
      return new ExitWith({
        code: noCluster,
        message: `the cluster has no leader: see holdfast status${isOfChange(problem) ? ". Nothing was done" : ""}`
      })
    case "Overloaded":
      return new ExitWith({ code: notInTime, message: overloadOf(problem) })
    case "NotHolder":
      return new ExitWith({
        code: lost,
        message: `${JSON.stringify(name)} is not held by this session with this token; nothing was released`
      })
    case "SessionExpired":
      return new ExitWith({
        code: lost,
        message: problem.detail === new SessionExpired({}).detail
          ? "the session is gone, and with it all that it held"
          : harmless(problem.detail)
      })
    case "RequestStale":
      return new ExitWith({ code: failed, message: problem.detail })
    default:
      return refusalOf(name)(problem)
  }
}

/**
 * HTTP that goes straight to a node, as client RPC does. `fetch` may use a proxy instead, if HTTP_PROXY is set.
 */
const directHttp: Layer.Layer<HttpClient.HttpClient> = NodeHttpClient.layerNodeHttpNoAgent.pipe(
  Layer.provide(Layer.sync(NodeHttpClient.HttpAgent, () => ({ http: new Agent(), https: new SecureAgent() })))
)
