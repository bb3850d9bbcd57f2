/**
 * Computes how much of the heap the lock state may use.
 *
 * The rest is reserved for the program, for the log, events and history kept in memory, and for a second copy of the
 * state: a follower that is far behind loads the leader's snapshot while it still has its own state.
 */
import { getHeapStatistics } from "node:v8"
import type { NodeConfig } from "../../config/NodeConfig.ts"

type Retention = Pick<NodeConfig["Service"], "eventsKept" | "historyKept" | "snapshots">

/** Returns the memory budget for lock state, in bytes, given the size of the heap. */
export const budgetFor = (heapBytes: number, { eventsKept, historyKept, snapshots }: Retention): number => {
  const entries = Math.min(entriesMax, snapshots.entries + snapshots.retainedEntries)
  const retained = entries * entryBytes + eventsKept * eventBytes + historyKept * holdBytes
  return Math.floor(Math.max((heapBytes - programBytes - retained) / 2, heapBytes * shareMin))
}

export const forThisProcess = (config: Retention): number => budgetFor(oldSpaceBytes(), config)

/**
 * Returns the size limit of V8's old space. It prefers `--max-old-space-size`, which the launcher sets by default,
 * because the limit that V8 reports includes the young generation, whose size depends on the Node.js version.
 */
export const oldSpaceBytes = (): number => {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ")
  const [, megabytes] = /--max[-_]old[-_]space[-_]size=(\d+)/.exec(options) ?? []
  return megabytes === undefined ? getHeapStatistics().heap_size_limit - youngBytesMax : Number(megabytes) * 2 ** 20
}

const youngBytesMax = 192 * 2 ** 20

const programBytes = 60 * 2 ** 20
/** The heap bytes used per log entry, event and history record. Their payloads are stored outside the heap. */
export const entryBytes = 350
export const eventBytes = 400
export const holdBytes = 600

/** An upper bound on log entries in memory. The log's size limit triggers a snapshot before this count is reached. */
const entriesMax = 1_000_000

/** The minimum share of the heap for lock state, so that a very small heap can still hold some locks. */
const shareMin = 0.1
