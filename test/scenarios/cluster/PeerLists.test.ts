/**
 * Starts and restarts complete nodes in any order, with arbitrary disks and peer lists. No combination bootstraps a
 * cluster alongside a listed node's data, and no restored backup becomes one of several clusters.
 */
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { type Cluster, clusterTest, makeCluster } from "./Cluster.ts"

interface NodeSetup {
  readonly disk: "empty" | "old" | "restored"
  readonly joins: boolean
  readonly lists: ReadonlyArray<NodeId>
}

interface Combination {
  readonly cluster: Cluster
  readonly rng: Rng
  readonly setups: Map<NodeId, NodeSetup>
  /** The members of each bootstrapped cluster. */
  readonly bootstrapped: Map<string, ReadonlyArray<NodeId>>
}

const combinationOf = Effect.fnUntraced(function*(seed: number) {
  const rng = new Rng(seed)
  const cluster = yield* makeCluster(3)
  const setups = new Map<NodeId, NodeSetup>()
  const disks = rng.pick([["empty"], ["empty", "empty", "old"], ["empty", "restored"]] as const)
  for (const id of cluster.ids) {
    yield* cluster.crash(id)
    const disk = rng.pick(disks)
    if (disk === "old") cluster.disk(id).bootstrapped(`old-${id}`)
    if (disk === "restored") yield* cluster.disk(id).restored(makeLockTable())
    setups.set(id, { disk, joins: false, lists: cluster.ids })
  }
  return { cluster, rng, setups, bootstrapped: new Map() } satisfies Combination as Combination
})

/** Starts a node with its own peer list, sometimes with --join. */
const start = Effect.fnUntraced(function*({ cluster, setups, rng }: Combination, id: NodeId) {
  const { disk } = setups.get(id)!
  const lists = rng.chance(0.7) ? cluster.ids : cluster.ids.filter((other) => other === id || rng.chance(0.3))
  const joins = disk === "empty" && lists.length > 1 && rng.chance(0.4)
  setups.set(id, { disk, joins, lists })
  if (joins) yield* cluster.join(id, lists)
  else yield* cluster.start(id, ourVersions, lists)
})

/** Checks the clusters that were bootstrapped since the last check. */
const checkNewClusters = ({ cluster, bootstrapped, setups }: Combination): void => {
  for (const id of cluster.ids) {
    const [first] = cluster.disk(id).stored().entries
    if (first?.index !== 1 || first.payload._tag !== "Config") continue
    const { clusterId, members: all } = first.payload.membership
    if (clusterId.startsWith("old-") || bootstrapped.has(clusterId)) continue
    const members = all.map(({ nodeId }) => nodeId)
    const twice = [...bootstrapped.values()].flat().filter((one) => members.includes(one))
    assert.deepStrictEqual(twice, [], "nodes belong to two clusters")
    const listed = members.flatMap((one) => setups.get(one)!.lists)
    const old = listed.filter((other) => setups.get(other)!.disk !== "empty")
    assert.deepStrictEqual(old, [], "a cluster bootstrapped although listed nodes have data")
    bootstrapped.set(clusterId, members)
  }
}

/** Counts the restored nodes that are leaders, and asserts that all other nodes in their peer lists are joining. */
const checkRestoredLeaders = Effect.fnUntraced(function*({ cluster, setups }: Combination) {
  let leaders = 0
  for (const id of cluster.ids) {
    const { disk, lists } = setups.get(id)!
    if (disk !== "restored" || !cluster.isUp(id)) continue
    if ((yield* cluster.at(id).node.status).role !== "Leader") continue
    const others = lists.filter((other) => other !== id && !setups.get(other)!.joins)
    assert.deepStrictEqual(others, [], "a restored node leads although listed nodes are not joining")
    leaders += 1
  }
  return leaders
})

/** Runs one combination, and returns its outcome. */
const run = Effect.fnUntraced(function*(seed: number) {
  const combination = yield* combinationOf(seed)
  const { cluster, bootstrapped, setups, rng } = combination
  const { ids } = cluster
  let copies = 0
  const pass = Effect.fnUntraced(function*(millis: number) {
    yield* TestClock.adjust(millis)
    checkNewClusters(combination)
    copies += yield* checkRestoredLeaders(combination)
  })
  for (const id of rng.pick([ids, ids.toReversed(), [ids[1]!, ids[2]!, ids[0]!]])) {
    if (rng.chance(0.8)) yield* start(combination, id)
    yield* pass(rng.between(0, 1500))
  }
  for (let steps = 0; steps < 6; steps++) {
    yield* pass(700)
    const id = rng.pick(ids)
    const isUnused = cluster.disk(id).stored().entries.length === 0 && setups.get(id)!.disk === "empty"
    if (!rng.chance(0.4) || !isUnused) continue
    if (cluster.isUp(id)) yield* cluster.crash(id)
    yield* start(combination, id)
  }
  for (const id of ids) if (cluster.isUp(id)) yield* cluster.crash(id)
  return copies > 0 ? "restored" : bootstrapped.size > 0 ? "bootstrapped" : "no cluster"
})

describe("Nodes with arbitrary disks and peer lists", () => {
  const seeds = Array.from({ length: 40 }, (_, at) => at + 1)
  clusterTest(
    `no node joins two clusters or bootstraps alongside existing data (${seeds.length} combinations)`,
    function*() {
      const ends = yield* Effect.forEach(seeds, (seed) => Effect.annotateLogs(run(seed), { seed }))
      assert.sameMembers([...new Set(ends)], ["restored", "bootstrapped", "no cluster"])
    },
    120_000
  )
})
