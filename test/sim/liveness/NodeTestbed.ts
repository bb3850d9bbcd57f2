/**
 * The liveness mode of the node harness: production timers, transport, health monitor and leader placement.
 */
import { Effect } from "effect"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { type NodeHarness, type Run, setUp } from "../nodes/NodeHarness.ts"
import type { NodeScenario } from "../nodes/NodeScenario.ts"
import { simulateNodes } from "../nodes/NodeSimulation.ts"
import { LivenessRun } from "./LivenessRun.ts"
import type { LivenessScenario } from "./LivenessScenario.ts"
import { proposalBytes, stepMillis, type Testbed } from "./Testbed.ts"

export const runOnNodes = (scenario: LivenessScenario, recorder: (now: () => number) => SimRecorder) => {
  const counts: Record<string, number> = {}
  const drive = Effect.fnUntraced(function*(context: Run) {
    const harness = yield* setUp(context)
    const run = new LivenessRun(scenario, testbedOf(scenario, harness), context.recorder)
    for (const _ of run.steps()) {
      yield* Effect.sleep(stepMillis)
      context.violations.assert()
    }
    Object.assign(counts, run.counts)
    return harness
  })
  const nodeScenario: NodeScenario = {
    ...scenario,
    scope: "lasting",
    includesLeader: false,
    isIdle: true,
    memoryBytesMax: 0
  }
  return Effect.map(simulateNodes(nodeScenario, recorder, drive), (result) => ({ ...result, counts }))
}

const request = {
  owner: "",
  mode: "exclusive",
  permits: 1,
  waitMs: 0,
  lockDelayMs: 0,
  ttlMs: 220,
  label: "",
  value: "x".repeat(proposalBytes)
} as const

const testbedOf = ({ liveness }: LivenessScenario, { cluster, now }: NodeHarness): Testbed => {
  const { hosts, network } = cluster
  const idOf = (at: number) => hosts[at]!.id
  const fork = (effect: Effect.Effect<unknown>) => Effect.runSync(cluster.background(effect))
  const delay = (a: number, b: number, extraMillis: number) =>
    network.delay(idOf(a), idOf(b), Math.floor(liveness.roundTripMillis[a]![b]! / 2) + extraMillis)
  const restore = (a: number, b: number) => fork(Effect.andThen(network.repair(idOf(a), idOf(b)), delay(a, b, 0)))
  for (const host of hosts) {
    const { at, disk } = host
    host.peerOrder = liveness.peerOrders[at]?.map(idOf) ?? []
    disk.logSyncMillis = liveness.syncMillis[at]!
    for (const peer of hosts.slice(at + 1)) {
      restore(at, peer.at)
      fork(network.throttle(host.id, peer.id, liveness.bytesPerSecond))
    }
  }
  let acquires = 0
  return {
    nodes: hosts,
    now,
    start: (at) => fork(cluster.start(hosts[at]!)),
    kill: (at) => fork(hosts[at]!.crash("killed")),
    freeze: (at, millis) => hosts[at]!.clock.pause(millis),
    setSyncMillis: (at, millis) => void (hosts[at]!.disk.logSyncMillis = millis),
    fillDisk: (at, millis) => {
      const { disk } = hosts[at]!
      disk.fill(true)
      fork(Effect.delay(Effect.sync(() => disk.fill(false)), millis))
    },
    cut: (a, b) => fork(network.partition(idOf(a), idOf(b))),
    restore,
    drop: (from, to) => fork(network.hold(idOf(from), idOf(to))),
    setExtraDelay: (a, b, millis) => Effect.runSync(delay(a, b, millis)),
    propose: (at) => {
      const { clock, running } = hosts[at]!
      if (!clock.isPaused) running?.fork(Effect.ignore(running.locks.acquire(`load/${acquires += 1}`, request)))
    },
    transfer: (at, to, report) => {
      const running = hosts[at]!.running!
      running.fork(Effect.orDie(Effect.map(running.node.administer({ _tag: "Transfer", to: idOf(to) }), report)))
    }
  }
}
