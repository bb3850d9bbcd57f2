/**
 * The slow-node harness: three complete nodes with production timeouts and real clients, of which exactly one node is
 * slow. In addition to the invariants of the node harness, no holder may lose its lock, grants must continue, and the
 * cluster must move leadership away from the slow node and name the cause.
 */
import { Effect } from "effect"
import type { NodeHost } from "../nodes/NodeHost.ts"
import { inVirtualTime } from "../nodes/NodeSimulation.ts"
import { advance, healthyScenario, type Run, startCluster } from "./HealthyCluster.ts"
import { type SlowFault, slowFaults, stepMillis } from "./SlowFaults.ts"

const faultMillis = 20_000
const recoveryMillis = 5_000
const adaptMillis = 15_000
const gapMillisMax = 2_000

/** Uses only the scenario's seed. Consecutive seeds apply each kind of fault to the leader and to a follower. */
export const simulateSlowNode = inVirtualTime(Effect.fnUntraced(function*({ seed }, time, recorder) {
  const { leader, run } = yield* startCluster(healthyScenario(seed), seed, time, recorder)
  const { cluster, oracle, turnObserver } = run.harness
  const host = seed % 2 === 1 ? leader : run.rng.pick(cluster.hosts.filter((other) => other !== leader))
  const fault = slowFaults[Math.floor((seed - 1) / 2) % slowFaults.length]!(run.rng.fork())
  const description = `${host.id}, ${host === leader ? "the leader" : "a follower"}, is slow: ${fault.description}`
  recorder.note("pause", description, host.at)
  yield* Effect.catchDefect(
    slowDown(run, host, fault),
    (defect) => Effect.die(new Error(`${defect instanceof Error ? defect.message : defect} (${description})`))
  )
  return { grants: oracle.grants, elections: turnObserver.elections, simulatedMillis: time.millis }
}))

const slowDown = Effect.fnUntraced(function*(run: Run, host: NodeHost, fault: SlowFault) {
  const { clientLinks, harness: { cluster }, recorder, time } = run
  const peers = cluster.hosts.filter((other) => other !== host)
  const delayLinks = (oneWayMillis: () => number) => {
    clientLinks.delay(host, oneWayMillis)
    return Effect.forEach(peers, ({ id }) => cluster.network.delay(host.id, id, oneWayMillis()), { discard: true })
  }
  let [gapMillis, isDiagnosed, staysLeader] = [0, false, false]
  for (let elapsedMillis = 0; elapsedMillis < faultMillis; elapsedMillis += stepMillis) {
    yield* fault.step({ host, elapsedMillis, remainingMillis: faultMillis - elapsedMillis, delayLinks })
    yield* advance(run, stepMillis)
    gapMillis = Math.max(gapMillis, Math.min(elapsedMillis, time.millis - run.grantedAt))
    if (elapsedMillis < adaptMillis && elapsedMillis % 250 === 0) {
      isDiagnosed ||= yield* namesCause(peers[0]!, host, fault)
    }
    if (elapsedMillis === adaptMillis) staysLeader = (yield* cluster.leader) === host
  }
  recorder.note("heal", `${host.id} recovers`, host.at)
  host.disk.stall(0)
  yield* delayLinks(() => 0)
  yield* advance(run, recoveryMillis)
  // These come last, so that they do not mask a lost lock.
  if (gapMillis > gapMillisMax) throw new Error(`no lock was granted for ${gapMillis} ms`)
  if (staysLeader) throw new Error(`the slow node is leader after ${adaptMillis} ms`)
  if (!isDiagnosed) throw new Error(`the cause is not named within ${adaptMillis} ms`)
})

const namesCause = (observer: NodeHost, { id }: NodeHost, fault: SlowFault): Effect.Effect<boolean> =>
  Effect.map(
    observer.running!.node.status,
    ({ diagnoses }) => diagnoses.some(({ cause, nodeId, peer }) => cause === fault.cause && [nodeId, peer].includes(id))
  )
