/**
 * What the commands that hold a lock share: how they find the cluster, their label, and their exit codes for a lock
 * that was not granted.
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
    Flag.withDescription(`What others see as the holder (default: ${whatElse})`),
    Flag.withMetavar("text"),
    Flag.withDefault("")
  )

/** The label of a session that outlives the command. */
export const labelFlag = label("user and host")

export const processLabelFlag = label("user, host and process")

/** Fails if no node answers. A client waits for a cluster that is down, but a command should not. */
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
 * Scripts read exit code 75 as "another client has the lock" and ignore it. After a restore from a backup no client
 * gets any lock, so that case has another exit code and always a message.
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
    message: `the cluster was restored from a backup and grants no lock for another ${duration(leftMillis)}: ` +
      "see holdfast status"
  })

/** What the client warns of is told as everything else that is no result. */
const warnings = Logger.layer([
  Logger.withConsoleError(Logger.make(({ message }) => `holdfast: ${harmless([message].flat().join(" "))}`))
])

/** Fails if none of the nodes answers. */
export const someAnswers = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<void, NoNodeAnswers | NotAllowed> => {
  const silent: Array<NoAnswer> = []
  const looks = nodes.map((node) =>
    Effect.tapError(statusOf(node), (noAnswer) => Effect.sync(() => silent.push(noAnswer)))
  )
  return Effect.asVoid(Effect.mapError(Effect.raceAll(looks), () => unreachableError(silent)))
}

/** Turns the error into a line for the user, with the exit code of its kind. */
export const refusalOf = (name: string) => (error: AcquireError): AcquireError | ExitWith | WrongCall => {
  const lock = JSON.stringify(name)
  switch (error._tag) {
    case "LockHeld":
      return new ExitWith({ code: notInTime, message: harmless(heldMessage(name, error)) })
    case "Deadlock":
      return new ExitWith({ code: notInTime, message: harmless(error.detail) })
    case "WaitTimeout":
      if (error.circle !== undefined) return new ExitWith({ code: notInTime, message: harmless(error.detail) })
      return new ExitWith({ code: notInTime, message: `${lock} was not granted in time` })
    case "Overloaded":
      return new ExitWith({ code: notInTime, message: `${lock} was not granted: ${overloadOf(error)}` })
    case "NoLeader":
    case "OutcomeUnknown":
    case "Unavailable":
      return new ExitWith({
        code: noCluster,
        message: `${lock} was not granted: the cluster did not answer in time; see holdfast status`
      })
    case "ModeConflict":
      return new ExitWith({
        code: failed,
        message: `${lock} is used in another way: ${error.mode}, ${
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

/** If an account or a session has reached a limit of its own, the node names it and says what to do. */
export const overloadOf = ({ detail }: Overloaded): string =>
  detail === new Overloaded({}).detail ? "the cluster is overloaded. Nothing was done" : harmless(detail)

/** Rewrites an error about a duration as one about the flag. */
const asFlag = ({ detail, field }: InvalidRequest): string => {
  const flag = timeFlags.get(field.replace(/Ms$/, ""))
  if (flag === undefined) return detail
  const [, least, most] = /from ([\d,]+) to ([\d,]+)/.exec(detail) ?? []
  const spanOf = (millis: string) => duration(Number(millis.replaceAll(",", "")))
  const range = least === undefined || most === undefined ? "above 0" : `from ${spanOf(least)} to ${spanOf(most)}`
  return `--${flag} must be a length of time ${range}, such as 15s`
}

/** The flags with a length of time, by the fields of requests that they set. */
const timeFlags: ReadonlyMap<string, string> = new Map([
  ["ttl", "ttl"],
  ["wait", "wait"],
  ["within", "within"],
  ["takeBack", "take-back"],
  ["atLeast", "at-least"],
  ["expiresIn", "expires"]
])
