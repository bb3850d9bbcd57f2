/**
 * The liveness mode of the core harness, with all Raft invariants. Its nodes have no transport and no health monitor,
 * so this module stands in for the order and bandwidth of a connection, its idle timeout, and campaign reports.
 */
import { identity } from "effect"
import { extraChecksMax } from "../../../src/node/Administration.ts"
import { Event } from "../../../src/raft/Event.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { lastTime } from "../../../src/raft/RaftLog.ts"
import { leaderOf } from "../../../src/raft/RaftState.ts"
import { isWorthReporting } from "../../../src/raft/Resignation.ts"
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
import { proposalBytes, proposalMillis, stepMillis, type Testbed } from "./Testbed.ts"
import { Wires } from "./Wires.ts"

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
  const { peerOrders, syncMillis } = scenario.liveness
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
      wires.enqueue(node, nodeOf(to), message)
      network.send(node, to, message)
      if (message._tag === "Vote" && message.preVote) reportCampaign(node, nodeOf(to))
    },
    sendsSnapshot: (node, { message, to }) => {
      rules.sends(node, to, message)
      network.sendSnapshot(node, to, message)
    },
    restarted: rules.restarted
  }
  const wires = new Wires(scenario, scheduler)
  const latency = (from: SimNode, to: SimNode) => wires.latency(from, to)
  const nodes = nodesOf({ corruptWrite: identity, scenario, scheduler, listener, hasElectionSlots: true }, rng)
  const network = new SimNetwork({ nodes, scenario, scheduler, rng: rng.fork(), onRemoved: () => {}, latency })
  const nodeOf = (nodeId: NodeId) => nodes.find(({ id }) => id === nodeId)!
  const reportCampaign = (node: SimNode, peer: SimNode) => {
    const state = node.state!
    const leader = leaderOf(state)
    if (leader === null || !isWorthReporting(state, peer.syncMillisMin, scenario.timings.electionMillisMin)) return
    const report = Event.CampaignReported({ peer: peer.id, by: node.id })
    if (leader !== node.id) scheduler.after(latency(node, nodeOf(leader)), () => nodeOf(leader).offer(report))
  }
  Object.assign(world, { nodes })
  for (const node of nodes) {
    node.syncMillisMin = syncMillis[node.at]!
    node.requestsJoin = true
    node.members = peerOrders[node.at]?.map((at) => node.members[at]!) ?? node.members
  }
  network.dial()
  return { network, nodes, wires }
}

const testbedOf = (scenario: LivenessScenario, scheduler: Scheduler, recorder: SimRecorder): Testbed => {
  const { network, nodes, wires } = clusterOf(scenario, scheduler, recorder)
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
    freeze: (at, millis) => nodes[at]!.pause(millis),
    setSyncMillis: (at, millis) => void (nodes[at]!.syncMillisMin = millis),
    fillDisk: (at, millis) => void (nodes[at]!.stuckUntil = scheduler.now + millis),
    cut,
    restore: (a, b) => network.restore(nodes[a]!, nodes[b]!),
    drop: (from, to) => {
      network.cut(nodes[from]!, nodes[to]!, true)
      scheduler.after(idleMillis, () => cut(from, to))
    },
    setExtraDelay: (a, b, millis) => wires.setExtraDelay(a, b, millis),
    propose: (at) => {
      const time = lastTime(nodes[at]!.state!.log) + proposalMillis
      nodes[at]!.offer(Event.Proposed({ bytes: encode([], proposalBytes), time }))
    },
    transfer: (at, to, report) => {
      nodes[at]!.offer(Event.TransferRequested({ to: nodes[to]!.id, extraChecks: extraChecksMax }))
      report(null)
    }
  }
}
