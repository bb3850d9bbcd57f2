/**
 * The divergence harness: the state of one node, leader or follower, diverges in an otherwise healthy cluster. During
 * the repair, the node's disk fails and its machine crashes at random steps.
 *
 * In addition to the invariants of the node harness, the node must be repaired in time, must never serve the diverged
 * state once it has detected it, and no holder may lose its lock.
 */
import { Effect } from "effect"
import { Rng } from "../../../src/sim/Rng.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import { addPhantomSession, hasPhantomSession } from "../../support/PhantomSession.ts"
import type { NodeHost } from "../nodes/NodeHost.ts"
import { inVirtualTime } from "../nodes/NodeSimulation.ts"
import { advance, healthyScenario, type Run, startCluster } from "../slow/HealthyCluster.ts"
import { stepMillis } from "../slow/SlowFaults.ts"

const repairMillisMax = 20_000
/** Long enough for several comparisons, and for a holder to notice that it has lost its lock. */
const afterMillis = 5_000

const scenarioOf = (seed: number, rng: Rng): Scenario => {
  const healthy = healthyScenario(seed)
  return {
    ...healthy,
    voters: rng.pick([3, 3, 5]),
    syncMillisMax: rng.pick([3, 20]),
    // With frequent snapshots and a short log, a node that restarts also needs the leader's snapshot.
    snapshotMillis: rng.pick([0, 200]),
    settings: { ...healthy.settings, retainedEntries: rng.pick([0, 10_000]) }
  }
}

/** Uses only the scenario's seed. In an idle cluster, the repair has the same index as the diverged snapshot. */
export const simulateDivergence = inVirtualTime(Effect.fnUntraced(function*({ seed }, time, recorder) {
  const rng = new Rng(seed).fork()
  const { leader, run } = yield* startCluster(scenarioOf(seed, rng), seed, time, recorder, seed % 3 === 0)
  const { cluster, oracle, turnObserver: { comparisons } } = run.harness
  const host = seed % 2 === 1 ? leader : rng.pick(cluster.hosts.filter((other) => other !== leader))
  recorder.note("disk", `the state of ${host.id} diverges`, host.at)
  comparisons.diverging = host.id
  addPhantomSession(oracle.stores.get(host.id)!)
  yield* cluster.background(Effect.ignore(host.running!.node.takeSnapshot))

  yield* repair(run, host, rng.pick([0, 1, 3]))
  host.disk.restore()
  // A restart must load the repaired state.
  yield* cluster.crash(host)
  yield* watch(run, host, afterMillis / 2)
  comparisons.diverging = null
  const matches = comparisons.matches
  yield* watch(run, host, afterMillis / 2)
  if (host.running?.node.isDiverged() !== false) throw new Error(`${host.id} does not serve after its repair`)
  if (comparisons.matches === matches) throw new Error("the nodes have stopped comparing their states")
  return { crashes: cluster.crashes + cluster.brokenDisks, grants: oracle.grants, simulatedMillis: time.millis }
}))

/** Runs until the node has requested a repair and serves again. Injects at most `faultsMax` faults on the way. */
const repair = Effect.fnUntraced(function*(run: Run, host: NodeHost, faultsMax: number) {
  const { harness: { cluster, oracle, turnObserver: { comparisons } }, rng, time } = run
  const deadline = time.millis + repairMillisMax
  let faultsLeft = faultsMax
  while (!comparisons.hasRequestedRepair || host.running?.node.isDiverged() !== false) {
    if (time.millis > deadline) throw new Error(`${host.id} is not repaired within ${repairMillisMax} ms`)
    const isDiverged = host.running?.node.isDiverged()
    if (isDiverged === true && faultsLeft > 0 && rng.chance(0.1)) {
      faultsLeft -= 1
      if (rng.chance(0.25)) host.disk.breakAfter(rng.between(0, 10))
      else yield* cluster.background(cluster.crash(host))
    }
    // A crash before anything was stored removes the divergence, so the bug strikes again.
    if (isDiverged === false && !comparisons.hasRequestedRepair && !(yield* servesPhantom(host))) {
      addPhantomSession(oracle.stores.get(host.id)!)
    }
    yield* watch(run, host, stepMillis)
  }
})

/** Advances the time, and checks that the node does not serve a state that it has found to be diverged. */
const watch = Effect.fnUntraced(function*(run: Run, host: NodeHost, millis: number) {
  const { cluster, turnObserver: { comparisons }, violations } = run.harness
  const check = Effect.map(servesPhantom(host), (isServed) => {
    if (isServed) violations.report(`${host.id} serves its diverged state`)
  })
  for (let left = millis; left > 0; left -= stepMillis) {
    if (comparisons.hasRequestedRepair || host.running?.node.isDiverged()) yield* cluster.background(check)
    yield* advance(run, stepMillis)
  }
})

const servesPhantom = (host: NodeHost): Effect.Effect<boolean> =>
  Effect.suspend(() =>
    host.running === undefined ? Effect.succeed(false) : Effect.match(
      host.running.locks.sessions({ limit: 100, consistency: "stale" }),
      { onSuccess: hasPhantomSession, onFailure: () => false }
    )
  )
