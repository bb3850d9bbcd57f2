/**
 * Extracts the stages of an election from the logs of the surviving nodes. Log timestamps are wall time with
 * millisecond resolution, so the failover measurement itself does not use them.
 */
import type { TestNode } from "./TestNode.ts"

/** The time of each election stage in milliseconds since the fault, or null if the stage was not logged. */
export interface Stages {
  /** When a surviving node first lost its connection to the leader. A frozen leader's connections stay open. */
  readonly noticed: number | null
  /** When the first pre-vote started. */
  readonly asked: number | null
  /** When the next leader was elected. */
  readonly led: number | null
  /** The number of elections started. A value above 1 indicates a split or rejected vote. */
  readonly candidacies: number
}

interface Line {
  readonly at: number
  readonly message: string
}

/** Returns the log lines that the nodes have written since the given time. */
const linesSince = (nodes: ReadonlyArray<Pick<TestNode, "said">>, since: number): ReadonlyArray<Line> =>
  nodes
    .flatMap((node) => node.said().split("\n").slice(-linesMax))
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line))
    .map(({ message, timestamp }): Line => ({ at: Date.parse(timestamp) - since, message: String(message) }))
    .filter(({ at }) => at >= -1)
    .toSorted((a, b) => a.at - b.at)

const linesMax = 200

export const stagesSince = (nodes: ReadonlyArray<Pick<TestNode, "said">>, since: number): Stages => {
  const lines = linesSince(nodes, since)
  const first = (start: string) => lines.find(({ message }) => message.startsWith(start))?.at ?? null
  return {
    noticed: first("Lost the link to a peer"),
    asked: first("starting a pre-vote"),
    led: first("became leader"),
    candidacies: lines.filter(({ message }) => message.startsWith("starting an election")).length
  }
}
