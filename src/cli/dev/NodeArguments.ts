/**
 * Computes the configuration and arguments of each node in a local cluster. All configurations are validated, as
 * `holdfast start` would validate them, before the first node starts.
 */
import { Array, Effect } from "effect"
import { type CompatPortConfig, compatPortSettings, enabledCompatPorts } from "../../config/CompatPorts.ts"
import { environment, preset } from "../../config/ConfigSource.ts"
import { type Loaded, NodeConfig } from "../../config/NodeConfig.ts"
import { formatAddress, isWildcard } from "../../config/PeerList.ts"
import { flagName } from "../../config/SettingDefinition.ts"
import { SettingsError } from "../../config/SettingsError.ts"
import type { Color } from "../output/Style.ts"
import { freePorts } from "./Ports.ts"
import { clusterKeyFileIn } from "./Secrets.ts"

export interface DevOptions extends Partial<CompatPortConfig> {
  readonly nodes: number
  readonly httpPort: number
  readonly raftPort: number
  readonly rpcPort: number
  readonly dataDir: string
  /** Whether the nodes use the cluster key in the data directory. */
  readonly secure?: boolean
}

export interface PlannedNode extends Loaded {
  /** The `holdfast` arguments that start the node. */
  readonly args: ReadonlyArray<string>
  readonly color: Color
}

export type ClusterPlan = Array.NonEmptyReadonlyArray<PlannedNode>

type Variables = Readonly<Record<string, string | undefined>>

export const plan = Effect.fnUntraced(function*(options: DevOptions, variables: Variables) {
  const [all, host] = [{ ...options, ...compatPortsOf(options, variables) }, hostOf(variables)]
  const unchosen = [all.httpPort, all.raftPort, all.rpcPort, all.redisPort, all.etcdPort].filter((port) => port === 0)
  const nodes = yield* Effect.forEach(
    valuesOf(all, host, yield* freePorts(host, unchosen.length * options.nodes)),
    (values, position) =>
      NodeConfig.load([preset("holdfast dev", values), environment(variables)]).pipe(
        Effect.map((loaded): PlannedNode => ({
          ...loaded,
          args: argsOf(values),
          color: colors[position % colors.length] ?? "white"
        }))
      )
  )
  const [conflict] = portConflicts(nodes)
  if (conflict !== undefined) return yield* SettingsError.about(conflict)
  return nodes satisfies ClusterPlan
})

/** The colors of the nodes' log prefixes, chosen to differ from the colors of the log levels. */
const colors: ReadonlyArray<Color> = ["cyan", "magenta", "white"]

/**
 * Computes the per-node settings. All other settings come from the environment or the defaults. `free` has a port for
 * each node and each option that is 0.
 */
const valuesOf = (options: DevOptions, host: string, free: Array<number>) => {
  const { dataDir, httpPort, nodes, raftPort, rpcPort, secure = false } = options
  const positions = Array.range(0, nodes - 1)
  const nodeId = (position: number) => `node${position + 1}`
  const portAt = (first: number, position: number) => first === 0 ? free.pop()! : first + position
  const raftPorts = positions.map((position) => portAt(raftPort, position))
  const peers = raftPorts.map((port, position) => `${nodeId(position)}@${formatAddress({ host, port })}`)
  return Array.map(positions, (position) => ({
    nodeId: nodeId(position),
    httpPort: portAt(httpPort, position),
    raftPort: raftPorts[position],
    rpcPort: portAt(rpcPort, position),
    ...Object.fromEntries(compatPortSettings.flatMap(({ setting }) => {
      const port = options[setting] ?? null
      return port === null ? [] : [[setting, portAt(port, position)]]
    })),
    bootstrap: "auto",
    dataDir: `${dataDir}/${nodeId(position)}`,
    peers: peers.join(","),
    ...(secure ? { clusterKeyFile: clusterKeyFileIn(dataDir) } : {})
  }))
}

/** The address at which the nodes reach each other: their listen address, or loopback if that is a wildcard. */
const hostOf = (variables: Variables): string => {
  const host = environment(variables).values["host"]
  return typeof host === "string" && !isWildcard(host) ? host : "127.0.0.1"
}

/** Reads the first node's Redis and etcd ports from flags or the environment. Later nodes use the following ports. */
const compatPortsOf = (options: DevOptions, variables: Variables): Partial<CompatPortConfig> => {
  const { values } = environment(variables)
  return Object.fromEntries(compatPortSettings.flatMap(({ setting }) => {
    const port = options[setting] ?? Number(values[setting])
    return Number.isInteger(port) ? [[setting, port]] : []
  }))
}

const argsOf = (values: Readonly<Record<string, unknown>>): ReadonlyArray<string> => [
  "start",
  ...Object.entries(values).map(([key, value]) => `--${flagName(key)}=${String(value)}`)
]

export interface NamedPort {
  readonly port: number
  readonly name: string
  /** The `dev` flag that changes the port. */
  readonly flag: string
}

export const portsOf = ({ config }: PlannedNode): ReadonlyArray<NamedPort> => {
  const { httpPort, nodeId, raftPort, rpcPort } = config
  return [
    { port: httpPort, name: `HTTP of ${nodeId}`, flag: "--http-port" },
    { port: raftPort, name: `Raft of ${nodeId}`, flag: "--raft-port" },
    { port: rpcPort, name: `RPC of ${nodeId}`, flag: "--rpc-port" },
    ...enabledCompatPorts(config).map(({ name, port, setting }) => ({
      port,
      name: `${name} of ${nodeId}`,
      flag: `--${flagName(setting)}`
    }))
  ]
}

const portConflicts = (nodes: ReadonlyArray<PlannedNode>): ReadonlyArray<string> => {
  const ports = nodes.flatMap(portsOf)
  return ports.flatMap(({ flag, name, port }, position) => {
    const earlier = ports.slice(0, position).find((other) => other.port === port)
    return earlier === undefined
      ? []
      : [`port ${port} would be both ${earlier.name} and ${name}; ports are numbered from ${earlier.flag} and ${flag}`]
  })
}
