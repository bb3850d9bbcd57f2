/**
 * How much of this process's heap the state of the locks may take.
 *
 * The rest is for the program, for the log, the events and the history that a node keeps in memory, and for a second
 * state: a follower that is far behind loads the leader's state beside its own.
 */
import { getHeapStatistics } from "node:v8"
import type { NodeConfig } from "../../node/NodeConfig.ts"

type Kept = Pick<NodeConfig["Service"], "eventsKept" | "historyKept" | "snapshots">

/** In bytes. */
export const roomIn = (heapBytes: number, { eventsKept, historyKept, snapshots }: Kept): number => {
  const entries = Math.min(entriesMax, snapshots.entries + snapshots.retainedEntries)
  const kept = entries * entryBytes + eventsKept * eventBytes + historyKept * holdBytes
  return Math.floor(Math.max((heapBytes - programBytes - kept) / 2, heapBytes * leastShare))
}

export const own = (config: Kept): number => roomIn(oldSpaceBytes(), config)

/**
 * V8 tells its limit only with the space for new objects, which differs between versions of Node. The launcher gives
 * every node a limit for the old space, unless a flag of the user does.
 */
const oldSpaceBytes = (): number => {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ")
  const [, megabytes] = /--max[-_]old[-_]space[-_]size=(\d+)/.exec(options) ?? []
  return megabytes === undefined ? getHeapStatistics().heap_size_limit - youngBytesMax : Number(megabytes) * 2 ** 20
}

const youngBytesMax = 192 * 2 ** 20

const programBytes = 60 * 2 ** 20
/** Beside their bytes, which are not in the heap. */
export const entryBytes = 350
export const eventBytes = 400
export const holdBytes = 600

/** A log has no more before its bytes lead to a snapshot. */
const entriesMax = 1_000_000

/** In a heap that is too small for all of this, some locks must be possible still. */
const leastShare = 0.1
