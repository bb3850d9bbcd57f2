/**
 * Provides a lock client to the commands that hold a lock, and maps a failed acquire to a message and an exit code.
 */
import { Effect, Layer, Logger, Option } from "effect"
import { Flag } from "effect/cli"
import { isIdentityToken } from "../../access/IdentityTokenFormat.ts"
import { forLock } from "../../access/PermissionHints.ts"
import type { HostAndPort } from "../../api/Address.ts"
import { Forbidden, type InvalidRequest, type Overloaded } from "../../api/Problems.ts"
import { statusOf } from "../../client/AdminClient.ts"
import { connectionOptions } from "../../client/BooleanOption.ts"
import type { AcquireError } from "../../client/ClientErrors.ts"
import { processLabel } from "../../client/DefaultLabel.ts"
import { twoClustersPrefix } from "../../client/engine/CallErrors.ts"
import { Client } from "../../client/engine/Client.ts"
import { LeaseClock } from "../../client/LeaseClock.ts"
import { heldMessage } from "../../client/LockErrorMessages.ts"
import { CurrentCredentials, withCredentials } from "../../client/transport/Credentials.ts"
import { makeIdentity } from "../../client/transport/Identity.ts"
import * as RpcTransport from "../../client/transport/RpcTransport.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { failed, noCluster, notAllowed, notInTime } from "../ExitCodes.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { traced } from "./CommandTracing.ts"
import { awaitCluster, observeDials, requireReachable } from "./Reachability.ts"

const label = (fallback: string) =>
  Flag.String("label").pipe(
    Flag.withDescription(`Holder name shown to other clients (default: ${fallback})`),
    Flag.withMetavar("text"),
    Flag.withDefault("")
  )

/** The `--label` flag for sessions that outlive the command. Its default omits the process ID. */
export const labelFlag = label("user and host")

export const processLabelFlag = label("user, host and process")

/** Runs `use` with a lock client. Fails if no node is reachable at once, or within `wait` if that is given. */
export const withClient = Effect.fnUntraced(function*<A, E, R>(
  nodes: Option.Option<string>,
  label: string,
  use: Effect.Effect<A, E, R>,
  wait: Option.Option<number> = Option.none()
) {
  const addresses = yield* resolveNodes(nodes, process.env)
  const lookup = yield* CurrentCredentials
  const mayExpire = yield* Effect.match(lookup, {
    onSuccess: ([credentials]) => isIdentityToken(credentials?.key ?? ""),
    onFailure: () => true
  })
  const holder = label === "" ? processLabel() : label
  const rpc = RpcTransport.layer(addresses, yield* makeIdentity("holdfast-cli", holder))
  // The command may outlast an identity token.
  const { reached, transport } = observeDials(
    mayExpire ? withCredentials(rpc, lookup) : rpc,
    awaitCluster(Effect.suspend(() => requireReachable(addresses)), wait)
  )
  const options = yield* Effect.provide(connectionOptions(), warningsIf(() => true))
  const client = Layer.provide(Client.layer({ label: holder, ...options }), [transport, LeaseClock.layer])
  let isReached = false
  const useIfReached = Effect.andThen(reached, () => {
    isReached = true
    return use
  })
  // Until then, the client's warnings would only repeat the error.
  const logger = warningsIf(() => isReached)
  return yield* checkForRestore(addresses, Effect.provide(traced(Effect.provide(useIfReached, client)), logger))
})

/**
 * Reports a distinct error and exit code if an acquire failed because a restored cluster is not granting locks yet.
 * Otherwise scripts would take exit code 75 to mean that another client holds the lock, and ignore the failure.
 */
export const checkForRestore = <A, E, R>(
  nodes: ReadonlyArray<HostAndPort>,
  acquire: Effect.Effect<A, E, R>
): Effect.Effect<A, E | ExitWith, R> =>
  Effect.tapError(acquire, (error) =>
    error instanceof ExitWith && error.code === notInTime
      ? Effect.flatMap(restoreDelayMillis(nodes), (left) => left === 0 ? Effect.void : Effect.fail(restored(left)))
      : Effect.void)

const restoreDelayMillis = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<number> =>
  Effect.raceAll(nodes.map(statusOf)).pipe(
    Effect.timeout("2 seconds"),
    Effect.match({ onSuccess: ({ grantsInMs = 0 }) => grantsInMs, onFailure: () => 0 })
  )

const restored = (leftMillis: number) =>
  new ExitWith({
    code: noCluster,
    message: `the cluster was restored from a backup and grants no locks for another ${duration(leftMillis)}: ` +
      "see holdfast status"
  })

/** A logger that prints the lock client's warnings on stderr, in the same format as the CLI's warnings. */
const warningsIf = (isEnabled: () => boolean) => {
  const printer = Logger.withConsoleError(
    Logger.make(({ message }) => `holdfast: ${escapeForTerminal([message].flat().join(" "))}`)
  )
  return Logger.layer([Logger.make((entry) => isEnabled() ? printer.log(entry) : undefined)])
}

/** Maps an acquire error to a message and an exit code. */
export const acquireFailure = (name: string) => (error: AcquireError): AcquireError | ExitWith | UsageError => {
  const lock = JSON.stringify(name)
  switch (error._tag) {
    case "LockHeld":
      return conflict({ message: escapeForTerminal(heldMessage(name, error)) })
    case "Deadlock":
      return new ExitWith({ code: notInTime, message: escapeForTerminal(error.detail) })
    case "WaitTimeout":
      return conflict({
        message: error.circle === undefined ? `${lock} was not granted in time` : escapeForTerminal(error.detail)
      })
    case "Overloaded":
      return new ExitWith({ code: notInTime, message: `${lock} was not granted: ${overloadMessage(error)}` })
    case "NoLeader":
    case "OutcomeUnknown":
    case "Unavailable": {
      const message = error.message.startsWith(twoClustersPrefix)
        ? escapeForTerminal(`${lock} was not granted: ${error.message}; see holdfast status`)
        : `${lock} was not granted: the cluster did not respond in time; see holdfast status`
      return new ExitWith({ code: noCluster, message })
    }
    case "ModeConflict":
      return new ExitWith({
        code: failed,
        message: `${lock} is in use with a different mode or limit: ${error.mode}, ${
          error.permits === 1 ? "one permit" : `${error.permits} permits`
        }`
      })
    case "InvalidRequest":
      if (error.field === "key") return new ExitWith({ code: notAllowed, message: error.detail })
      return new UsageError({ message: asFlag(error) })
    case "Forbidden":
      return new Forbidden({ detail: forLock(error.detail, name) })
    default:
      return error
  }
}

const conflict = ({ message }: { readonly message: string }): ExitWith =>
  new ExitWith({ code: notInTime, message, isConflict: true })

/** Formats an `Overloaded` error. For an account or session limit, the node's message names the limit and remedy. */
export const overloadMessage = (error: Overloaded): string =>
  error.limit === "load" ? "the cluster is overloaded. Nothing was changed" : escapeForTerminal(error.detail)

/** Rephrases an error about a request's duration field in terms of the corresponding flag. */
const asFlag = ({ detail, field }: InvalidRequest): string => {
  const flag = durationFlags.get(field.replace(/Ms$/, ""))
  if (flag === undefined) return detail
  const [, min, max] = /from ([\d,]+) to ([\d,]+)/.exec(detail) ?? []
  const durationOf = (millis: string) => duration(Number(millis.replaceAll(",", "")))
  const range = min === undefined || max === undefined ? "above 0" : `from ${durationOf(min)} to ${durationOf(max)}`
  return `--${flag} must be a duration ${range}, such as 15s`
}

/** The names of the duration flags, by the request field that each flag sets. */
const durationFlags: ReadonlyMap<string, string> = new Map([
  ["ttl", "ttl"],
  ["wait", "wait"],
  ["within", "within"],
  ["takeBack", "take-back"],
  ["atLeast", "at-least"],
  ["expiresIn", "expires"]
])
