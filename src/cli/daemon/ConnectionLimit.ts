/**
 * Computes the default of the `connectionsMax` setting from the heap limit and the limit on open files.
 */
import { existsSync, readFileSync } from "node:fs"
import type { NodeConfig } from "../../config/NodeConfig.ts"
import { defaultConnectionsMin } from "../../net/ConnectionLimiter.ts"
import { oldSpaceBytes } from "./LockStateMemoryLimit.ts"

/** A connection retains about an eighth of this. The lock state and the requests in flight need the rest. */
const heapBytesPerConnection = 256 * 1024

/** For the log, snapshots, peers and reserved connections. */
const otherFiles = 1_024

/** `limits` is the text of Linux's `/proc/self/limits`. The client ports share the files equally. */
export const limitFor = (heapBytes: number, limits: string, ports: number): number => {
  const filesMax = Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? 0)
  const affordable = Math.min(heapBytes / heapBytesPerConnection, (filesMax - otherFiles) / ports)
  return Math.max(defaultConnectionsMin, Math.floor(affordable))
}

const limitsFile = "/proc/self/limits"

export const forThisProcess = ({ etcdPort, httpPort, redisPort, rpcPort }: NodeConfig["Service"]): number => {
  const ports = [httpPort, rpcPort, redisPort, etcdPort].filter((port) => port !== null)
  return limitFor(oldSpaceBytes(), existsSync(limitsFile) ? readFileSync(limitsFile, "latin1") : "", ports.length)
}
