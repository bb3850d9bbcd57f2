/**
 * The liveness mode of the core harness, with all Raft invariants. Its nodes have no transport and no health monitor,
 * so this module stands in for the idle timeout and for campaign reports.
 */
import { identity } from "effect"
import { extraChecksMax } from "../../../src/node/Administration.ts"
import { Event } from "../../../src/raft/Event.ts"
import { leaderOf } from "../../../src/raft/RaftState.ts"
import { SimNetwork } from "../../../src/sim/core/SimNetwork.ts"
import type { Listener, SimNode } from "../../../src/sim/core/SimNode.ts"
import { encode } from "../../../src/sim/core/SimStateMachine.ts"
import { nodesOf, worldOf } from "../../../src/sim/core/Simulation.ts"
import { checkerOf } from "../../../src/sim/invariants/all.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { recordTurn, type SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import { Scheduler } from "../../../src/sim/VirtualTimeScheduler.ts"
import { timeoutsFor } from "../../../src/transport/Timeouts.ts"
import { LivenessRun } from "./LivenessRun.ts"
import type { LivenessScenario } from "./LivenessScenario.ts"
import { foreverMillis, stepMillis, type Testbed } from "./Testbed.ts"

export const runOnCore = (scenario: LivenessScenario, recorderOf: (now: () => number) => SimRecorder) => {
  const scheduler = new Scheduler()
  const recorder = recorderOf(() => scheduler.now)
  const run = new LivenessRun(scenario, testbedOf(scenario, scheduler, recorder), recorder)
  try {
    for (const _ of run.steps()) scheduler.run(scheduler.now + stepMillis)
  } catch (cause) {
    throw new Violation(scenario, scheduler.now, cause)
  }
  return { counts: run.counts, simulatedMillis: scheduler.now }
}

const clusterOf = (scenario: LivenessScenario, scheduler: Scheduler, recorder: SimRecorder) => {
  const { roundTripMillis, syncMillis } = scenario.liveness
  const [rng, world] = [new Rng(scenario.seed), worldOf(scenario, scheduler)]
  const rules = checkerOf<SimNode>(world, [])
  const listener: Listener = {
    turned: (node, before, actions) => {
      const turn = { node, before, after: node.state!, actions }
      rules.turned(turn)
      if (recorder.isEnabled) recordTurn(recorder, turn)
    },
    sends: (node, { message, to }) => {
      rules.sends(node, to, message)
      network.send(node, to, message)
      if (message._tag !== "Vote" || !message.preVote) return
      const leader = nodes.find(({ id }) => id !== node.id && id === leaderOf(node.state!))
      if (leader) scheduler.after(latency(node, leader), () => leader.offer(Event.CampaignReported({ peer: to })))
    },
    sendsSnapshot: (node, { message, to }) => {
      rules.sends(node, to, message)
      network.sendSnapshot(node, to, message)
    },
    restarted: rules.restarted
  }
  const latency = (from: SimNode, to: SimNode) => 0.1 + roundTripMillis[from.at]![to.at]! / 2
  const nodes = nodesOf({ corruptWrite: identity, scenario, scheduler, listener, hasElectionSlots: true }, rng)
  const network = new SimNetwork({ nodes, scenario, scheduler, rng: rng.fork(), onRemoved: () => {}, latency })
  Object.assign(world, { nodes })
  for (const node of nodes) {
    node.syncMillisMin = syncMillis[node.at]!
    node.requestsJoin = true
  }
  network.dial()
  return { network, nodes }
}

const testbedOf = (scenario: LivenessScenario, scheduler: Scheduler, recorder: SimRecorder): Testbed => {
  const { network, nodes } = clusterOf(scenario, scheduler, recorder)
  const { idleMillis } = timeoutsFor(scenario.timings.electionMillisMax)
  const cut = (a: number, b: number) => {
    network.cut(nodes[a]!, nodes[b]!)
    network.cut(nodes[b]!, nodes[a]!)
  }
  return {
    nodes,
    now: () => scheduler.now,
    start: (at) => nodes[at]!.start(),
    kill: (at) => {
      nodes[at]!.crash()
      network.crashed(nodes[at]!)
    },
    freeze: (at) => nodes[at]!.pause(foreverMillis),
    setSyncMillis: (at, millis) => void (nodes[at]!.syncMillisMin = millis),
    fillDisk: (at) => void (nodes[at]!.stuckUntil = foreverMillis),
    cut,
    restore: (a, b) => network.restore(nodes[a]!, nodes[b]!),
    drop: (from, to) => {
      network.cut(nodes[from]!, nodes[to]!, true)
      scheduler.after(idleMillis, () => cut(from, to))
    },
    propose: (at) => nodes[at]!.offer(Event.Proposed({ bytes: encode([]), time: 0 })),
    transfer: (at, to, report) => {
      nodes[at]!.offer(Event.TransferRequested({ to: nodes[to]!.id, extraChecks: extraChecksMax }))
      report(null)
    }
  }
}
