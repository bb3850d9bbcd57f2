/**
 * The corruption harness: the logs and snapshots of running nodes become corrupt, in several rounds. In a round, either
 * one node crashes at some step of its repair, or up to all nodes crash as soon as their repairs are durable.
 *
 * In addition to the invariants of the node harness, a repaired disk must have forgotten nothing, a node must start
 * from it, and no holder may lose its lock.
 */
import { Effect } from "effect"
import { Rng } from "../../../src/sim/Rng.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import type { NodeHost } from "../nodes/NodeHost.ts"
import { inVirtualTime } from "../nodes/NodeSimulation.ts"
import { advance, healthyScenario, type Run, startCluster } from "../slow/HealthyCluster.ts"
import { stepMillis } from "../slow/SlowFaults.ts"

const rounds = 3
const waitMillisMax = 20_000
/** More than the disk operations of a snapshot repair. */
const stepsMax = 14

const scenarioOf = (seed: number, rng: Rng): Scenario => {
  const healthy = healthyScenario(seed)
  return {
    ...healthy,
    voters: rng.pick([3, 3, 5]),
    syncMillisMax: rng.pick([3, 20]),
    restartMillisMax: 200,
    scrubIntervalMillis: 200,
    settings: { ...healthy.settings, retainedEntries: 40 }
  }
}

/** Uses only the scenario's seed. In an idle cluster, a new snapshot has the same index as the corrupt one. */
export const simulateCorruption = inVirtualTime(Effect.fnUntraced(function*({ seed }, time, recorder) {
  const rng = new Rng(seed).fork()
  const { run } = yield* startCluster(scenarioOf(seed, rng), seed, time, recorder, seed % 3 === 0)
  const { cluster, oracle } = run.harness
  const counts = { interrupted: 0, majorities: 0, replacedDisks: 0 }
  for (let round = 0; round < rounds; round++) {
    for (const { node } of cluster.up) yield* cluster.background(Effect.ignore(node.takeSnapshot))
    yield* until(run, "the nodes have snapshots", () => cluster.hosts.every(({ disk }) => disk.stored !== null))
    yield* advance(run, 500)
    if (rng.chance(0.5)) {
      counts.interrupted += 1
      counts.replacedDisks += Number(yield* interruptRepair(run, rng.pick(cluster.hosts)))
    } else {
      counts.majorities += 1
      const spared = rng.chance(0.5) ? rng.pick(cluster.hosts) : null
      yield* crashAfterRepairs(run, cluster.hosts.filter((host) => host !== spared))
    }
    yield* until(run, "all nodes are voters", () => cluster.hosts.every((host) => isVoterEverywhere(run, host)))
  }
  // Long enough for a holder to notice that it has lost its lock.
  yield* advance(run, 5_000)
  return { ...counts, crashes: cluster.crashes, grants: oracle.grants, simulatedMillis: time.millis }
}))

const rot = ({ recorder, rng }: Run, { at, disk, id }: NodeHost): void => {
  const store = rng.pick(["log", "snapshot"] as const)
  recorder.note("disk", `the ${store} of ${id} becomes corrupt`, at)
  disk.rot(store)
}

/** Crashes the node at a random disk operation of its repair. Returns whether its disk had to be replaced. */
const interruptRepair = Effect.fnUntraced(function*(run: Run, host: NodeHost) {
  const { harness: { cluster }, rng } = run
  const [{ incarnation }, { storeId }] = [host, host.disk]
  rot(run, host)
  const crash = Effect.suspend(() => host.incarnation === incarnation ? cluster.crash(host) : Effect.void)
  host.disk.duringRepair(rng.between(0, rng.pick([2, stepsMax])), cluster.background(crash))
  yield* until(run, `${host.id} repairs its disk`, () => !host.disk.isRotten)
  const wasRepaired = !host.disk.isCorrupt && host.disk.storeId === storeId
  yield* cluster.background(crash)
  yield* until(run, `${host.id} runs again`, () => host.incarnation > incarnation && host.running !== undefined)
  if (wasRepaired && host.disk.storeId !== storeId) throw new Error(`${host.id} lost a repaired disk`)
  return !wasRepaired
})

const crashAfterRepairs = Effect.fnUntraced(function*(run: Run, hosts: ReadonlyArray<NodeHost>) {
  const { cluster } = run.harness
  const before = hosts.map(({ disk }) => disk.contents)
  for (const host of hosts) rot(run, host)
  yield* until(run, "all disks are repaired", () => hosts.every(({ disk }) => !disk.isRotten))
  for (const host of cluster.hosts) yield* cluster.background(cluster.crash(host))
  yield* advance(run, stepMillis)
  yield* until(run, "all nodes run again", () => cluster.up.length === cluster.hosts.length)
  for (const [at, { disk: { contents: now }, id }] of hosts.entries()) {
    const { boots, peers, storeId } = before[at]!
    const hasMarks = [...peers].every(([peer, { matchIndex }]) => (now.peers.get(peer)?.matchIndex ?? -1) >= matchIndex)
    if (now.storeId !== storeId || now.boots < boots || !hasMarks) throw new Error(`the repair of ${id} lost data`)
  }
})

const isVoterEverywhere = ({ harness: { cluster } }: Run, { disk, id }: NodeHost): boolean =>
  cluster.hosts.every(({ state }) => {
    const config = state?.configs.at(-1)
    return config !== undefined && config.index <= state!.commitIndex &&
      config.membership.members.some(({ nodeId, storeId, voter }) => voter && nodeId === id && storeId === disk.storeId)
  })

const until = Effect.fnUntraced(function*(run: Run, what: string, isDone: () => boolean) {
  const deadline = run.time.millis + waitMillisMax
  while (!isDone()) {
    if (run.time.millis > deadline) throw new Error(`not within ${waitMillisMax} ms: ${what}`)
    yield* advance(run, stepMillis)
  }
})
