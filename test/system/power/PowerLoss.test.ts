/**
 * Cuts the power of all nodes under load, during a random sync, and discards what they have not synced. Every node must
 * start again, with every acknowledged grant and release, and tokens must keep increasing.
 */
import { assert, describe, it } from "@effect/vitest"
import { Array, Console, Effect, Random } from "effect"
import * as PowerLoss from "../../support/PowerLoss.ts"
import * as SlowDisk from "../../support/SlowDisk.ts"
import { makeNodes } from "../../support/TestCluster.ts"
import { until } from "../../support/Until.ts"
import * as Options from "../Options.ts"
import { Ledger } from "./Ledger.ts"

const cuts = Options.integer("cuts", 3)
const seed = Options.integer("seed", 1, 0)

const snapshotEntries = 20
const flags = [`--snapshot-entries=${snapshotEntries}`, "--snapshot-retained-entries=5"]

const all = { concurrency: "unbounded", discard: true } as const

const makeCluster = Effect.fnUntraced(function*(size: number, options?: PowerLoss.Options) {
  const disks = yield* Effect.replicateEffect(PowerLoss.makeDisk(options), size)
  const nodes = Array.map(yield* makeNodes(size, flags, (at) => disks[at]!.within), (node, at) => ({
    ...node,
    disk: disks[at]!
  }))
  yield* Effect.forEach(nodes, ({ ready, start }) => Effect.andThen(start, ready), all)
  return nodes
})

type Nodes = Effect.Success<ReturnType<typeof makeCluster>>
type Node = Nodes[number]

const kill = (nodes: ReadonlyArray<Node>) => Effect.forEach(nodes, (node) => node.kill("SIGKILL"), all)

const cutPowerWithin = (syncsMax: number, { disk }: Node) =>
  Effect.flatMap(Random.nextIntBetween(0, syncsMax), disk.cutPowerAfter)

/** The start may never complete. */
const startAndCutPower = (syncsMax: number, node: Node) =>
  Effect.andThen(cutPowerWithin(syncsMax, node), Effect.forkScoped(node.start))

/** Each scenario arranges for a sync to be interrupted. */
const scenarios = [
  { name: "load", run: (nodes: Nodes) => Effect.forEach(nodes, (node) => cutPowerWithin(40, node)) },
  {
    // The new processes find unsynced data in the page cache.
    name: "recovery",
    run: (nodes: Nodes) => Effect.andThen(kill(nodes), Effect.forEach(nodes, (node) => startAndCutPower(12, node)))
  },
  {
    name: "snapshot transfer",
    run: ([lagging]: Nodes, ledger: Ledger) =>
      kill([lagging]).pipe(
        Effect.andThen(ledger.awaitWrites(3 * snapshotEntries)),
        Effect.andThen(startAndCutPower(20, lagging))
      )
  }
]

/** Returns the file whose sync was interrupted. */
const cutPower = Effect.fnUntraced(function*(nodes: Nodes, ledger: Ledger, scenario: typeof scenarios[number]) {
  yield* Effect.forkScoped(ledger.load(nodes))
  yield* ledger.awaitWrites(snapshotEntries)
  yield* scenario.run(nodes, ledger)
  const interrupted = () => nodes.flatMap(({ dataDir, disk }) => disk.interrupted(dataDir) ?? [])[0] ?? null
  const file = yield* until("a sync is interrupted", Effect.sync(interrupted))
  // A node that acknowledges before its sync completes needs time to do so.
  yield* Effect.sleep(100)
  return file.replace(/\d+-\w{64}/, "N")
})

const restart = (nodes: Nodes, tears: boolean) =>
  Effect.forEach(
    nodes,
    ({ dataDir, disk, ready, start }) =>
      disk.restorePower(dataDir, tears).pipe(Effect.andThen(start), Effect.andThen(ready)),
    all
  )

describe.runIf(SlowDisk.obstacle() === null)("A power loss", () => {
  it.live.each([1, 3])("loses no acknowledged write in a cluster of %d", (size) =>
    Effect.gen(function*() {
      const [nodes, ledger] = [yield* makeCluster(size), new Ledger()]
      for (let cut = 0; cut < cuts; cut++) {
        // A single node transfers no snapshots.
        const scenario = scenarios[cut % (size === 1 ? 2 : 3)]!
        const tears = yield* Random.nextBoolean
        const file = yield* Effect.scoped(cutPower(nodes, ledger, scenario))
        yield* kill(nodes)
        yield* Console.log(`${scenario.name}: interrupted the sync of ${file}, after ${ledger.acknowledged} writes`)
        yield* restart(nodes, tears)
        yield* ledger.verify(nodes[0])
        assert.deepStrictEqual(ledger.problems, [])
      }
    }).pipe(Random.withSeed(seed)))

  it.live("loses an acknowledged write if the syncs of the write-ahead log are skipped", () =>
    Effect.gen(function*() {
      const [nodes, ledger] = [yield* makeCluster(1, { skipped: "-wal" }), new Ledger()]
      yield* until("a lock is granted", Effect.map(ledger.acquire(nodes[0]), (isGranted) => isGranted || null))
      yield* kill(nodes)
      yield* restart(nodes, false)
      yield* ledger.verify(nodes[0])
      assert.match(ledger.problems.join(), /^lock-\d+ has the tokens \[\] instead of \[\d+\]$/)
    }))
})
