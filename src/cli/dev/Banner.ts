/**
 * What `holdfast dev` prints once its cluster is up: the addresses of the nodes, and which of them have ended
 * already.
 */
import { doors, openDoors } from "../../node/config/Doors.ts"
import { formatAddress } from "../../node/config/Peers.ts"
import { version } from "../../node/Version.ts"
import { fallback } from "../flags/NodesFlag.ts"
import { quoted } from "../output/ShellOutput.ts"
import type { Style } from "../output/Style.ts"
import { type Row, table } from "../output/Table.ts"
import type { PlannedNode } from "./ClusterPlan.ts"

export interface ShownNode {
  readonly node: PlannedNode
  /** Null if the node has ended. */
  readonly pid: number | null
}

/** Of a cluster with a cluster key. */
export interface ShownSecurity {
  /** Has the key of an administrator. */
  readonly keyFile: string
  /** Why the cluster asks nobody for a key; null if it does. */
  readonly whyOpen: string | null
}

export const banner = (
  dataDir: string,
  nodes: ReadonlyArray<ShownNode>,
  security: ShownSecurity | null,
  style: Style
): string =>
  [
    `Holdfast ${version} runs here until Ctrl-C; ${dataDir}/dev.json says the same to scripts.`,
    "",
    table(["node", "pid", "HTTP", "Raft", "RPC", "data"], nodes.map(rowOf), style),
    "",
    ...doorsOf(nodes),
    ...whereTheyAre(nodes.map(rpcOf).join(",")),
    ...(security === null ? [] : aboutKeys(security, style))
  ].join("\n")

const aboutKeys = ({ keyFile, whyOpen }: ShownSecurity, style: Style): ReadonlyArray<string> => [
  "Its administrator has a key, for commands in another terminal and for the login of the dashboard:",
  "",
  `  export HOLDFAST_KEY_FILE=${quoted(keyFile)}`,
  "",
  ...(whyOpen === null
    ? []
    : [style("yellow", `The cluster is open, and takes everybody without a key: ${whyOpen}.`), ""])
]

/** Commands find a cluster without this at the default ports only. */
const whereTheyAre = (rpc: string): ReadonlyArray<string> =>
  rpc.startsWith(fallback) || fallback.startsWith(rpc) ? [] : [
    "Commands in another terminal find these nodes by a variable:",
    "",
    `  export HOLDFAST_NODES=${quoted(rpc)}`,
    ""
  ]

/** Where programs that lock with the clients of other systems find the cluster. */
const doorsOf = (nodes: ReadonlyArray<ShownNode>): ReadonlyArray<string> => {
  const open = nodes.flatMap(({ node: { config } }) => openDoors(config))
  const lines = doors.flatMap(({ name, setting }) => {
    const addresses = open.filter((door) => door.setting === setting).map(({ address }) => address)
    return addresses.length === 0 ? [] : [`Lock clients of ${name} find it at ${addresses.join(", ")}.`]
  })
  return lines.length === 0 ? [] : [...lines, ""]
}

const rpcOf = ({ node: { config } }: ShownNode): string => formatAddress({ host: config.host, port: config.rpcPort })

const rowOf = ({ node: { color, config }, pid }: ShownNode): Row => {
  const { dataDir, host, httpPort, nodeId, raftPort, rpcPort } = config
  const at = (port: number) => formatAddress({ host, port })
  const places = pid === null ? ["has ended", "-", "-"] : [`http://${at(httpPort)}`, at(raftPort), at(rpcPort)]
  return { color, cells: [nodeId, pid === null ? "-" : String(pid), ...places, dataDir] }
}
