/**
 * The flags of every client command: `--nodes` and `--json`. Node addresses come from `--nodes`, then `HOLDFAST_NODES`,
 * then the defaults of `holdfast dev`. One address is enough; the others are used for failover.
 */
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { type HostAndPort, parseAddress } from "../../api/Address.ts"
import { NoNodeAnswers } from "../../client/ClientErrors.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { WrongCall } from "../CommandErrors.ts"

/** The RPC addresses of the default `holdfast dev` cluster. */
export const fallback = "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083"

export const nodesFlag = Flag.String("nodes").pipe(
  Flag.withDescription(
    `Comma-separated RPC addresses of nodes (default: HOLDFAST_NODES, or ${fallback})`
  ),
  Flag.withMetavar("host:port,…"),
  Flag.optional
)

export const jsonFlag = Flag.Boolean("json").pipe(
  Flag.withDescription("Print JSON"),
  Flag.withDefault(false)
)

export const resolveNodes = (
  flag: Option.Option<string>,
  { HOLDFAST_NODES: variable = "" }: Readonly<Record<string, string | undefined>>
): Effect.Effect<ReadonlyArray<HostAndPort>, WrongCall> => {
  // An invalid key is reported before any node is contacted.
  const proofs = Effect.flatMap(CurrentCredentials, (found) => found)
  const checked = Effect.mapError(proofs, ({ message }) => new WrongCall({ message }))
  const fromVariable = variable === "" ? Option.none<string>() : Option.some(variable)
  const place = Option.isSome(flag) ? "--nodes" : "HOLDFAST_NODES"
  const text = Option.getOrElse(Option.orElse(flag, () => fromVariable), () => fallback)
  return Effect.andThen(checked, Effect.forEach(text.split(","), (address) => parsed(address.trim(), place)))
}

/** Adds a hint on starting or selecting a cluster if no node is reachable at the default addresses. */
export const orHowToFindOne = (
  args: ReadonlyArray<string>,
  { HOLDFAST_NODES: variable = "" }: Readonly<Record<string, string | undefined>>
) =>
<E>(error: E): E | NoNodeAnswers => {
  const isNamed = variable !== "" || args.some((arg) => /^--nodes(=|$)/.test(arg))
  if (isNamed || !(error instanceof NoNodeAnswers)) return error
  const how = "Run `holdfast dev` to start a local cluster, or select a cluster with --nodes or HOLDFAST_NODES"
  return new NoNodeAnswers({ message: `${error.message}. ${how}` })
}

const parsed = (address: string, place: string) =>
  Effect.mapError(
    Effect.fromOption(parseAddress(address)),
    () => new WrongCall({ message: `${place} must be a list of host:port addresses; got ${JSON.stringify(address)}` })
  )
