/**
 * Where the time of an election goes, from what the nodes that are left have logged: they noticed, one
 * asked, one led. Log lines carry the wall clock in whole milliseconds, so these are rounded; the
 * measurement itself does not use them.
 */
import type { TestNode } from "../../test/e2e/harness/TestNode.ts"

/** Milliseconds from the strike; null for what was not logged. */
export interface Stages {
  /** When the first remaining node had lost its link to the leader. The link to a frozen leader is not lost. */
  readonly noticed: number | null
  /** The first of them asked whether it could win. */
  readonly asked: number | null
  /** The next leader had been elected. */
  readonly led: number | null
  /** How many times a node asked for votes: more than once means a split vote or a refusal. */
  readonly candidacies: number
}

interface Line {
  readonly at: number
  readonly message: string
}

/** All that these nodes have logged from a moment on. */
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
