/**
 * The flags of every client command: `--nodes` and `--json`. Node addresses come from `--nodes`, then `HOLDFAST_NODES`,
 * then the defaults of `holdfast dev`. One address is enough; the others are used for failover.
 */
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { type HostAndPort, parseAddress } from "../../api/Address.ts"
import { NoNodeAnswers } from "../../client/ClientErrors.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { UsageError } from "../CommandErrors.ts"

/** The RPC addresses of the default `holdfast dev` cluster. */
export const defaultNodes = "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083"

export const nodesFlag = Flag.String("nodes").pipe(
  Flag.withDescription(
    `Comma-separated RPC addresses of nodes (default: HOLDFAST_NODES, or ${defaultNodes})`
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
): Effect.Effect<ReadonlyArray<HostAndPort>, UsageError> => {
  // An invalid key is reported before any node is contacted.
  const credentials = Effect.flatMap(CurrentCredentials, (found) => found)
  const checked = Effect.mapError(credentials, ({ message }) => new UsageError({ message }))
  const fromVariable = variable === "" ? Option.none<string>() : Option.some(variable)
  const source = Option.isSome(flag) ? "--nodes" : "HOLDFAST_NODES"
  const text = Option.getOrElse(Option.orElse(flag, () => fromVariable), () => defaultNodes)
  return Effect.andThen(checked, Effect.forEach(text.split(","), (address) => parsed(address.trim(), source)))
}

/** Adds a hint on starting or selecting a cluster if no node is reachable at the default addresses. */
export const withClusterHint =
  (
    args: ReadonlyArray<string>,
    { HOLDFAST_NODES: variable = "" }: Readonly<Record<string, string | undefined>>
  ) =>
  <E>(error: E): E | NoNodeAnswers => {
    const isNamed = variable !== "" || args.some((arg) => /^--nodes(=|$)/.test(arg))
    if (isNamed || !(error instanceof NoNodeAnswers)) return error
    const hint = "Run `holdfast dev` to start a local cluster, or select a cluster with --nodes or HOLDFAST_NODES"
    return new NoNodeAnswers({ message: `${error.message}. ${hint}` })
  }

const parsed = (address: string, source: string) =>
  Effect.mapError(
    Effect.fromOption(parseAddress(address)),
    () => new UsageError({ message: `${source} must be a list of host:port addresses; got ${JSON.stringify(address)}` })
  )
