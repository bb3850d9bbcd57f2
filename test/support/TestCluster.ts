/**
 * A cluster of real processes that several tests share. A test can kill, freeze and start nodes; `healed` restores the
 * cluster for the next test.
 */
import { Array, Context, Effect, Layer } from "effect"
import { loopback, nodesAt, type Roles, settled } from "./Cluster.ts"
import type { TestNode } from "./TestNode.ts"

export { type Roles, settled } from "./Cluster.ts"
export { tempDir } from "./TempDir.ts"

export class TestCluster extends Context.Service<TestCluster, {
  readonly nodes: ReadonlyArray<TestNode>
  /** Waits until these nodes agree on one leader among them. */
  readonly settled: (nodes?: ReadonlyArray<TestNode>) => Effect.Effect<Roles>
  /** Starts dead nodes, resumes frozen ones, and waits until all agree on a leader. */
  readonly healed: Effect.Effect<Roles>
}>()("test/support/TestCluster") {
  /** As a user would run it, except for some settings. */
  static readonly layerWith = (size: number, flags: ReadonlyArray<string>, within?: Within) =>
    Layer.effect(TestCluster, make(size, flags, within))

  static readonly layerWithLongTimeouts = (size: number) => Layer.effect(TestCluster, make(size, longTimeouts))
}

/**
 * Timeouts long enough that a stall of two or three seconds causes no election, and that requests outlast an election
 * if one occurs.
 */
export const longTimeouts = ["--election-millis-min=3000", "--election-millis-max=4000", "--leader-wait-millis=60000"]

/** The prefix for each node's command line. */
type Within = (position: number) => ReadonlyArray<string>

/** Nodes that are not started yet. */
export const makeNodes = (size: number, flags: ReadonlyArray<string> = [], within: Within = () => []) =>
  nodesAt(Array.makeBy(size, (position) => ({ ...loopback, within: within(position) })), flags)

const make = Effect.fnUntraced(function*(size: number, flags: ReadonlyArray<string>, within?: Within) {
  const nodes = yield* makeNodes(size, flags, within)
  const startDead = Effect.forEach(
    nodes,
    (node) => node.isRunning() ? node.kill("SIGCONT") : node.start,
    { concurrency: "unbounded", discard: true }
  )
  yield* startDead
  return TestCluster.of({
    nodes,
    settled: (some = nodes) => settled(some),
    healed: Effect.andThen(startDead, settled(nodes))
  })
})
