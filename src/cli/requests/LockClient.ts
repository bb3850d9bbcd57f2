/**
 * Provides a lock client to the commands that hold a lock, and maps a failed acquire to a message and an exit code.
 */
import { Effect, Layer, Logger, type Option } from "effect"
import { Flag } from "effect/cli"
import { forLock } from "../../access/Proposing.ts"
import type { HostAndPort } from "../../api/Address.ts"
import { Forbidden, type NotAllowed } from "../../api/LaterProblems.ts"
import { type InvalidRequest, Overloaded } from "../../api/Problems.ts"
import { statusOf } from "../../client/AdminClient.ts"
import { type AcquireError, type NoAnswer, type NoNodeAnswers, unreachableError } from "../../client/ClientErrors.ts"
import { processLabel } from "../../client/DefaultLabel.ts"
import { Client } from "../../client/engine/Client.ts"
import { LeaseClock } from "../../client/LeaseClock.ts"
import { heldMessage } from "../../client/LockMessages.ts"
import * as RpcTransport from "../../client/transport/RpcTransport.ts"
import { ExitWith, WrongCall } from "../CommandErrors.ts"
import { failed, noCluster, notAllowed, notInTime } from "../ExitCodes.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { harmless } from "../output/TerminalEscape.ts"
import { traced } from "./CommandTracing.ts"

const label = (whatElse: string) =>
  Flag.String("label").pipe(
    Flag.withDescription(`Holder name shown to other clients (default: ${whatElse})`),
    Flag.withMetavar("text"),
    Flag.withDefault("")
  )

/** The label of a session that outlives the command. */
export const labelFlag = label("user and host")

export const processLabelFlag = label("user, host and process")

/** Fails if no node is reachable: the client would wait for the cluster to return, but a command should not. */
export const withClient = Effect.fnUntraced(function*<A, E, R>(
  nodes: Option.Option<string>,
  label: string,
  use: Effect.Effect<A, E, R>
) {
  const addresses = yield* resolveNodes(nodes, process.env)
  yield* someAnswers(addresses)
  const client = Layer.provide(Client.layer({ label: label === "" ? processLabel() : label }), [
    RpcTransport.layer(addresses),
    LeaseClock.layer
  ])
  return yield* checkForRestore(addresses, Effect.provide(traced(Effect.provide(use, client)), warnings))
})

/**
 * Scripts interpret exit code 75 as "another client holds the lock" and ignore it. A restored cluster initially grants
 * no locks at all, so that case gets a different exit code and always a message.
 */
export const checkForRestore = <A, E, R>(
  nodes: ReadonlyArray<HostAndPort>,
  acquire: Effect.Effect<A, E, R>
): Effect.Effect<A, E | ExitWith, R> =>
  Effect.tapError(acquire, (error) =>
    error instanceof ExitWith && error.code === notInTime
      ? Effect.flatMap(heldBackMillis(nodes), (left) => left === 0 ? Effect.void : Effect.fail(restored(left)))
      : Effect.void)

const heldBackMillis = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<number> =>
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

/** Prints the client's warnings on stderr, in the same format as the command's own. */
const warnings = Logger.layer([
  Logger.withConsoleError(Logger.make(({ message }) => `holdfast: ${harmless([message].flat().join(" "))}`))
])

/** Fails if none of the nodes responds. */
export const someAnswers = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<void, NoNodeAnswers | NotAllowed> => {
  const silent: Array<NoAnswer> = []
  const looks = nodes.map((node) =>
    Effect.tapError(statusOf(node), (noAnswer) => Effect.sync(() => silent.push(noAnswer)))
  )
  return Effect.asVoid(Effect.mapError(Effect.raceAll(looks), () => unreachableError(silent)))
}

/** Maps an acquire error to a message and an exit code. */
export const refusalOf = (name: string) => (error: AcquireError): AcquireError | ExitWith | WrongCall => {
  const lock = JSON.stringify(name)
  switch (error._tag) {
    case "LockHeld":
      return conflict({ message: harmless(heldMessage(name, error)) })
    case "Deadlock":
      return new ExitWith({ code: notInTime, message: harmless(error.detail) })
    case "WaitTimeout":
      return conflict({
        message: error.circle === undefined ? `${lock} was not granted in time` : harmless(error.detail)
      })
    case "Overloaded":
      return new ExitWith({ code: notInTime, message: `${lock} was not granted: ${overloadOf(error)}` })
    case "NoLeader":
    case "OutcomeUnknown":
    case "Unavailable":
      return new ExitWith({
        code: noCluster,
        message: `${lock} was not granted: the cluster did not respond in time; see holdfast status`
      })
    case "ModeConflict":
      return new ExitWith({
        code: failed,
        message: `${lock} is in use with a different mode or limit: ${error.mode}, ${
          error.permits === 1 ? "one permit" : `${error.permits} permits`
        }`
      })
    case "InvalidRequest":
      if (error.field === "key") return new ExitWith({ code: notAllowed, message: error.detail })
      return new WrongCall({ message: asFlag(error) })
    case "Forbidden":
      return new Forbidden({ detail: forLock(error.detail, name) })
    default:
      return error
  }
}

const conflict = ({ message }: { readonly message: string }): ExitWith =>
  new ExitWith({ code: notInTime, message, isConflict: true })

/** If an account or session limit was reached, the node's message names the limit and the remedy. */
export const overloadOf = ({ detail }: Overloaded): string =>
  detail === new Overloaded({}).detail ? "the cluster is overloaded. Nothing was changed" : harmless(detail)

/** Rephrases an error about a request's duration field in terms of the corresponding flag. */
const asFlag = ({ detail, field }: InvalidRequest): string => {
  const flag = timeFlags.get(field.replace(/Ms$/, ""))
  if (flag === undefined) return detail
  const [, least, most] = /from ([\d,]+) to ([\d,]+)/.exec(detail) ?? []
  const spanOf = (millis: string) => duration(Number(millis.replaceAll(",", "")))
  const range = least === undefined || most === undefined ? "above 0" : `from ${spanOf(least)} to ${spanOf(most)}`
  return `--${flag} must be a duration ${range}, such as 15s`
}

/** Duration flags, by the request field that they set. */
const timeFlags: ReadonlyMap<string, string> = new Map([
  ["ttl", "ttl"],
  ["wait", "wait"],
  ["within", "within"],
  ["takeBack", "take-back"],
  ["atLeast", "at-least"],
  ["expiresIn", "expires"]
])
