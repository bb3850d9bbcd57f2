/**
 * Where a client command finds the cluster: in `--nodes`, else in `HOLDFAST_NODES`, else at the three nodes that `npm
 * start` runs. One node is enough; the others are used if it does not answer.
 */
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { type HostAndPort, parseAddress } from "../../api/Address.ts"
import { NoNodeAnswers } from "../../client/ClientErrors.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { WrongCall } from "../CommandErrors.ts"

/** Where commands look if nobody has named a node. */
export const fallback = "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083"

export const nodesFlag = Flag.String("nodes").pipe(
  Flag.withDescription(
    `RPC addresses of nodes, with commas between them (default HOLDFAST_NODES, or else ${fallback})`
  ),
  Flag.withMetavar("host:port,…"),
  Flag.optional
)

export const jsonFlag = Flag.Boolean("json").pipe(
  Flag.withDescription("Print JSON, for scripts"),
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

/** Says how to get a cluster, or to name one, if none answers and the caller has not said where it is. */
export const orHowToFindOne = (
  args: ReadonlyArray<string>,
  { HOLDFAST_NODES: variable = "" }: Readonly<Record<string, string | undefined>>
) =>
<E>(error: E): E | NoNodeAnswers => {
  const isNamed = variable !== "" || args.some((arg) => /^--nodes(=|$)/.test(arg))
  if (isNamed || !(error instanceof NoNodeAnswers)) return error
  const how = "`holdfast dev` starts a cluster on this machine; --nodes or HOLDFAST_NODES name another one"
  return new NoNodeAnswers({ message: `${error.message}. ${how}` })
}

const parsed = (address: string, place: string) =>
  Effect.mapError(
    Effect.fromOption(parseAddress(address)),
    () => new WrongCall({ message: `${place} must be addresses host:port, and ${JSON.stringify(address)} is none` })
  )
