/**
 * Computes how much of the heap the lock state may use.
 *
 * The rest is reserved for the program, for the log, events and history kept in memory, and for a second copy of the
 * state: a follower that is far behind loads the leader's snapshot while it still has its own state.
 */
import { getHeapStatistics } from "node:v8"
import type { NodeConfig } from "../../config/NodeConfig.ts"

type Retention = Pick<NodeConfig["Service"], "eventsKept" | "historyKept" | "snapshots">

/** The budget in bytes for a heap of `heapBytes`. */
export const budgetFor = (heapBytes: number, { eventsKept, historyKept, snapshots }: Retention): number => {
  const entries = Math.min(entriesMax, snapshots.entries + snapshots.retainedEntries)
  const retained = entries * entryBytes + eventsKept * eventBytes + historyKept * holdBytes
  return Math.floor(Math.max((heapBytes - programBytes - retained) / 2, heapBytes * shareMin))
}

export const forThisProcess = (config: Retention): number => budgetFor(oldSpaceBytes(), config)

/**
 * V8's reported limit includes the young generation, whose size depends on the Node version. So prefer the old-space
 * flag, which the launcher sets for every node unless the user has set a limit.
 */
const oldSpaceBytes = (): number => {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ")
  const [, megabytes] = /--max[-_]old[-_]space[-_]size=(\d+)/.exec(options) ?? []
  return megabytes === undefined ? getHeapStatistics().heap_size_limit - youngBytesMax : Number(megabytes) * 2 ** 20
}

const youngBytesMax = 192 * 2 ** 20

const programBytes = 60 * 2 ** 20
/** Heap overhead per item. The payload bytes are stored outside the heap. */
export const entryBytes = 350
export const eventBytes = 400
export const holdBytes = 600

/** The log's size triggers a snapshot before it has more entries than this. */
const entriesMax = 1_000_000

/** Allows some locks even if the heap is too small for the reserves. */
const shareMin = 0.1
