/**
 * The line that a node prints on stdout once it is serving. `holdfast dev` parses it, so `listens: ` must not change.
 */
import { enabledCompatPorts } from "../../config/CompatPorts.ts"
import type { NodeConfig } from "../../config/NodeConfig.ts"
import { formatAddress } from "../../config/PeerList.ts"

export const readyLine = (config: NodeConfig["Service"]): string => {
  const { dataDir, host, httpPort, nodeId, raftPort, rpcPort } = config
  const at = (port: number) => formatAddress({ host, port })
  const others = enabledCompatPorts(config).map(({ address, name }) => `${name.toLowerCase()} ${address}, `).join("")
  return `${nodeId} listens: http ${at(httpPort)}, raft ${at(raftPort)}, rpc ${at(rpcPort)}, ${others}data ${dataDir}`
}

export const isReadyLine = (line: string): boolean => /^\S+ listens: /.test(line)
