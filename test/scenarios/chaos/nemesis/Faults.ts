/**
 * Process faults. A fault's effect completes when the node is running again. Faults hit one node at a time, so that a
 * quorum remains, except for killing all nodes at once, which loses no disk.
 */
import { Effect, Random } from "effect"
import { leaderOf } from "../../../support/NodeStatus.ts"
import type { TestNode } from "../../../support/TestNode.ts"

export interface Fault {
  readonly name: string
  /** Whether the fault terminates a process. */
  readonly ends: boolean
  readonly run: (nodes: ReadonlyArray<TestNode>) => Effect.Effect<void>
}

const downMillisMax = 3_000
const frozenMillisMin = 300
const frozenMillisMax = 4_000

const anyNode = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const node = nodes[yield* Random.nextIntBetween(0, nodes.length - 1)]
  return node ?? (yield* Effect.die(new Error("there are no nodes")))
})

/** Targets the leader at least half of the time, because that is the most disruptive. */
export const victim = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const leader = yield* leaderOf(nodes)
  return leader !== null && (yield* Random.nextBoolean) ? leader : yield* anyNode(nodes)
})

const down = Effect.flatMap(Random.nextIntBetween(0, downMillisMax), (millis) => Effect.sleep(millis))

const endedBy = (name: string, signal: NodeJS.Signals): Fault => ({
  name,
  ends: true,
  run: Effect.fnUntraced(function*(nodes) {
    const node = yield* victim(nodes)
    yield* node.kill(signal)
    yield* down
    yield* node.start
  })
})

const freeze: Fault = {
  name: "frozen (SIGSTOP)",
  ends: false,
  run: Effect.fnUntraced(function*(nodes) {
    const node = yield* victim(nodes)
    yield* node.kill("SIGSTOP")
    yield* Effect.sleep(yield* Random.nextIntBetween(frozenMillisMin, frozenMillisMax))
    yield* node.kill("SIGCONT")
  })
}

const killAll: Fault = {
  name: "all killed (SIGKILL)",
  ends: true,
  run: Effect.fnUntraced(function*(nodes) {
    yield* Effect.forEach(nodes, (node) => node.kill("SIGKILL"), { concurrency: "unbounded", discard: true })
    yield* Effect.forEach(nodes, ({ start }) => start, { concurrency: "unbounded", discard: true })
  })
}

const kill = endedBy("killed (SIGKILL)", "SIGKILL")

/** Sampled uniformly, so repeating an entry increases its weight. */
export const faults: ReadonlyArray<Fault> = [
  kill,
  kill,
  kill,
  endedBy("stopped (SIGTERM)", "SIGTERM"),
  endedBy("stopped (SIGTERM)", "SIGTERM"),
  freeze,
  freeze,
  killAll
]
