/**
 * The faults that a running node must repair by itself: a corrupt log or snapshot, and a diverged state. Nodes crash
 * during and after their repairs. Each fault ends with its repair, and returns whether it took effect.
 */
import { Effect } from "effect"
import { addPhantomSession, hasPhantomSession } from "../../support/PhantomSession.ts"
import { isAltered } from "./ComparisonChecker.ts"
import type { FaultContext } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"

const until = (isDone: () => boolean) => Effect.repeat(Effect.sleep(10), { until: isDone })

/** More than the disk operations of a snapshot repair. */
const stepsMax = 14

/** Corrupts one disk, and crashes its node at a random disk operation of the repair. */
export const corrupt = Effect.fnUntraced(function*(context: FaultContext, host: NodeHost) {
  const { cluster, rng, stats } = context
  if ((yield* rot(context, [host])).length === 0) return false
  const { disk, incarnation } = host
  const crash = Effect.suspend(() => host.incarnation === incarnation ? cluster.crash(host) : Effect.void)
  const interrupt = Effect.map(cluster.background(crash), () => void (stats.interruptedRepairs += 1))
  disk.duringRepair(rng.between(0, rng.pick([2, stepsMax])), interrupt)
  yield* until(() => !disk.isRotten)
  yield* crash
  return true
})

/** Corrupts the disks of all running nodes, and crashes the nodes as soon as their repairs are durable. */
export const corruptAll = Effect.fnUntraced(function*(context: FaultContext) {
  const { cluster, stats } = context
  const hosts = yield* rot(context, cluster.hosts)
  yield* until(() => hosts.every(({ disk }) => !disk.isRotten))
  if (hosts.length > cluster.hosts.length / 2) stats.repairedMajorities += 1
  for (const host of hosts) yield* cluster.background(cluster.crash(host))
  return hosts.length > 0
})

/** Corrupts the log or a recent snapshot of each running node, and returns these nodes. */
const rot = Effect.fnUntraced(function*({ recorder, rng }: FaultContext, hosts: ReadonlyArray<NodeHost>) {
  for (const host of hosts) startSnapshot(host)
  yield* Effect.sleep(300)
  const intact = hosts.filter(({ disk, running }) => running !== undefined && !disk.isRotten)
  for (const { at, disk, id } of intact) {
    const store = disk.stored !== null && rng.chance(0.5) ? "snapshot" : "log"
    recorder.note("disk", `the ${store} of ${id} becomes corrupt`, at)
    disk.rot(store)
  }
  return intact
})

const startSnapshot = ({ running }: NodeHost) => running?.fork(Effect.ignore(running.node.takeSnapshot))

/** Alters a node's state, as a bug would. A repair needs a majority of other voters, and so a fixed membership. */
export const diverge = Effect.fnUntraced(function*(context: FaultContext, host: NodeHost) {
  const { cluster, comparisons, oracle, rng, scenario } = context
  if (scenario.voters < 3 || scenario.changeMillis > 0 || comparisons.diverging !== null) return false
  const divergence = comparisons.diverging = { id: host.id, hasRequestedRepair: false }
  yield* Effect.forkScoped(Effect.forever(Effect.map(Effect.sleep(10), () => checkNotServed(context, host))))
  let faultsLeft = rng.pick([0, 1, 3])
  while (!comparisons.hasSpread && (!divergence.hasRequestedRepair || host.running?.node.isDiverged() !== false)) {
    const isDiverged = host.running?.node.isDiverged()
    // A crash before anything was stored removes the alteration, so it is repeated.
    if (isDiverged === false && (host.state?.commitIndex ?? 0) > 0 && !isAltered(host)) {
      addPhantomSession(oracle.stores.get(host.id)!)
      startSnapshot(host)
    } else if (isDiverged === true && faultsLeft > 0 && rng.chance(0.1)) {
      faultsLeft -= 1
      yield* cluster.fail(host)
    }
    yield* Effect.sleep(10)
  }
  if (comparisons.hasSpread) return true
  // A restart must load the repaired state, and the comparisons must continue.
  yield* cluster.crash(host)
  yield* until(() => host.running?.node.isDiverged() === false)
  checkNotServed(context, host)
  comparisons.diverging = null
  const { matches } = comparisons
  yield* until(() => comparisons.matches > matches || comparisons.hasSpread)
  return true
}, Effect.scoped)

/** Once a node has detected that its state has diverged, it must not serve that state, even after a restart. */
const checkNotServed = ({ comparisons, violations }: FaultContext, { id, running }: NodeHost): void => {
  const { diverging, hasSpread } = comparisons
  if (running === undefined || hasSpread || diverging?.id !== id) return
  if (!diverging.hasRequestedRepair && !running.node.isDiverged()) return
  running.fork(Effect.ignore(Effect.map(running.locks.sessions({ limit: 100, consistency: "stale" }), (page) => {
    if (hasPhantomSession(page) && !comparisons.hasSpread) violations.report(`${id} serves its diverged state`)
  })))
}
