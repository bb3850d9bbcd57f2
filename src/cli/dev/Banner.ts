/**
 * The banner that `holdfast dev` prints once its cluster is up: the nodes' addresses, and which nodes have exited.
 */
import { compatPortSettings, enabledCompatPorts } from "../../config/CompatPorts.ts"
import { formatAddress } from "../../config/PeerList.ts"
import { version } from "../../config/ReleaseVersion.ts"
import { defaultNodes } from "../flags/NodesFlag.ts"
import { quoted } from "../output/ShellQuoting.ts"
import type { Style } from "../output/Style.ts"
import { type Row, table } from "../output/Table.ts"
import type { PlannedNode } from "./NodeArguments.ts"

export interface ShownNode {
  readonly node: PlannedNode
  /** The node's process ID, or null if the node has exited. */
  readonly pid: number | null
}

/** The authentication details that the banner shows for a cluster with a cluster key. */
export interface ShownSecurity {
  /** The file with the admin access key. */
  readonly keyFile: string
  /** Why authentication is disabled, or null if it is enabled. */
  readonly authDisabledReason: string | null
}

export const banner = (
  dataDir: string,
  nodes: ReadonlyArray<ShownNode>,
  security: ShownSecurity | null,
  style: Style
): string =>
  [
    `Holdfast ${version} runs here until you press Ctrl-C. Scripts can read this table from ${dataDir}/dev.json.`,
    "",
    table(["node", "pid", "HTTP", "Raft", "RPC", "data"], nodes.map(rowOf), style),
    "",
    ...compatPortLines(nodes),
    ...nodesHint(nodes.map(rpcOf).join(",")),
    ...(security === null ? [] : adminKeyHint(security, style))
  ].join("\n")

const adminKeyHint = ({ keyFile, authDisabledReason }: ShownSecurity, style: Style): ReadonlyArray<string> => [
  "Use the admin key for commands in another terminal, and to log in to the dashboard:",
  "",
  `  export HOLDFAST_KEY_FILE=${quoted(keyFile)}`,
  "",
  ...(authDisabledReason === null
    ? []
    : [style("yellow", `Authentication is disabled, so clients need no key: ${authDisabledReason}.`), ""])
]

/** Returns instructions for setting `HOLDFAST_NODES`, unless the cluster uses the default ports. */
const nodesHint = (rpc: string): ReadonlyArray<string> =>
  rpc.startsWith(defaultNodes) || defaultNodes.startsWith(rpc) ? [] : [
    "To use these nodes from another terminal:",
    "",
    `  export HOLDFAST_NODES=${quoted(rpc)}`,
    ""
  ]

/** The addresses of the Redis and etcd ports, if enabled. */
const compatPortLines = (nodes: ReadonlyArray<ShownNode>): ReadonlyArray<string> => {
  const open = nodes.flatMap(({ node: { config } }) => enabledCompatPorts(config))
  const lines = compatPortSettings.flatMap(({ name, setting }) => {
    const addresses = open.filter((port) => port.setting === setting).map(({ address }) => address)
    return addresses.length === 0 ? [] : [`${name} lock clients can connect to ${addresses.join(", ")}.`]
  })
  return lines.length === 0 ? [] : [...lines, ""]
}

const rpcOf = ({ node: { config } }: ShownNode): string => formatAddress({ host: config.host, port: config.rpcPort })

const rowOf = ({ node: { color, config }, pid }: ShownNode): Row => {
  const { dataDir, host, httpPort, nodeId, raftPort, rpcPort } = config
  const at = (port: number) => formatAddress({ host, port })
  const addresses = pid === null ? ["exited", "-", "-"] : [`http://${at(httpPort)}`, at(raftPort), at(rpcPort)]
  return { color, cells: [nodeId, pid === null ? "-" : String(pid), ...addresses, dataDir] }
}
