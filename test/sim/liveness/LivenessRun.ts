/**
 * A run in liveness mode, for either harness. The cluster bootstraps, and a minority then gets faults that never heal.
 * Within a bound, a stable leader must commit, transfer its leadership, and promote a learner.
 */
import { hasCommittedInTerm, isLeading, memberOf } from "../../../src/raft/RaftState.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { AdminOutcome } from "../../../src/transport/AdminRequest.ts"
import { type LastingFault, type LivenessScenario, range } from "./LivenessScenario.ts"
import { foreverMillis, stepMillis, type Testbed } from "./Testbed.ts"

/** The harness advances its time by `stepMillis` at each `yield`. */
type Steps<A = void> = Generator<void, A, void>

/** The bound for each goal. It includes the 5 s after which a disk counts as hung. */
const goalMillisMax = 20_000

/** A leader is stable once it has kept its term, and has committed without a longer gap, for this long. */
const stableMillis = 3_000
const gapMillisMax = 2_000

/** The nodes need this long to measure their round trips. */
const measuringMillis = 5_000

export class LivenessRun {
  readonly counts = { failovers: 0, failoversInOneTerm: 0, transfers: 0, failedTransfers: 0, promotions: 0 }
  readonly #scenario: LivenessScenario
  readonly #testbed: Testbed
  readonly #recorder: SimRecorder
  readonly #rng: Rng
  readonly #periodic: Array<{ readonly steps: number; readonly run: (round: number) => void }> = []
  #step = 0
  #isLoaded: boolean

  constructor(scenario: LivenessScenario, testbed: Testbed, recorder: SimRecorder) {
    this.#scenario = scenario
    this.#testbed = testbed
    this.#recorder = recorder
    this.#rng = new Rng(scenario.seed).fork()
    this.#isLoaded = !scenario.liveness.isIdle
  }

  /** Throws if the cluster misses a goal. */
  *steps(): Steps {
    const { liveness: { faults }, voters } = this.#scenario
    for (const node of range(voters)) this.#testbed.start(node)
    this.#every(110, () => {
      if (this.#isLoaded) { for (const { at } of this.#leaders()) this.#testbed.propose(at) }
    })
    yield* this.#until("the cluster does not bootstrap", () => this.#leader())
    yield* this.#wait(this.#rng.between(2_000, 3_000))
    const first = yield* this.#until("a healthy cluster has no leader", () => this.#leader())
    const others = range(voters).filter((node) => node !== first.at)
    const ranked = [first.at, ...others.splice(this.#rng.between(0, voters - 2)), ...others]
    for (const fault of faults) this.#inject(fault, ranked)
    if (faults.length === 1 && faults[0]!.kind === "kill" && faults[0]!.rank === 0) yield* this.#failOver(first.term)
    else yield* this.#wait(1_000)
    this.#isLoaded = true
    yield* this.#stabilize()
    const healthy = ranked.filter((_, rank) => faults.every((fault) => fault.rank !== rank))
    yield* this.#transfer(healthy)
    // A learner is promoted only if the other voters remain a majority without it.
    if (healthy.length > (voters + 1) / 2) yield* this.#promote()
  }

  /** The crash of the leader alone has tighter bounds. */
  *#failOver(oldTerm: number): Steps {
    const { roundTripMillis, syncMillis } = this.#scenario.liveness
    const millisMax = 1_000 + 12 * (Math.max(...roundTripMillis.flat()) + Math.max(...syncMillis))
    const { term } = yield* this.#until("the killed leader has no successor", () => this.#leader(oldTerm), millisMax)
    if (term > oldTerm + 3) throw this.#violation(`the failover took ${term - oldTerm} terms`)
    this.counts.failovers += 1
    if (term === oldTerm + 1) this.counts.failoversInOneTerm += 1
  }

  *#stabilize(): Steps {
    let seen = { term: 0, commitIndex: 0, at: 0, since: 0 }
    yield* this.#until("no stable leader commits", () => {
      const [leader, at] = [this.#leader(), this.#testbed.now()]
      if (leader === undefined || leader.state.commitIndex <= seen.commitIndex) return false
      const since = leader.term === seen.term && at - seen.at <= gapMillisMax ? seen.since : at
      seen = { term: leader.term, commitIndex: leader.state.commitIndex, at, since }
      return at - since >= stableMillis
    })
  }

  /** A transfer between healthy nodes must succeed. Any transfer must be reported truthfully. */
  *#transfer(healthy: ReadonlyArray<number>): Steps {
    yield* this.#wait(measuringMillis - stableMillis)
    const old = yield* this.#until("the leader was lost", () => this.#leader())
    const targets = this.#rng.chance(0.8) ? healthy : range(this.#scenario.voters)
    const to = this.#rng.pick(targets.filter((node) => node !== old.at))
    // Leader placement may be transferring already.
    if (!healthy.includes(old.at) || old.state.role.transfer !== null) return
    const { id } = this.#testbed.nodes[to]!
    const outcomes: Array<AdminOutcome | null> = []
    const elected = new Map<number, string>()
    this.#every(stepMillis, () => this.#leaders().forEach(({ state, term }) => elected.set(term, state.self)))
    this.#recorder.note("members", `${old.state.self} is asked to transfer leadership to ${id}`, old.at)
    this.#testbed.transfer(old.at, to, (outcome) => outcomes.push(outcome))
    yield* this.#until("a transfer has no outcome", () => outcomes.length > 0)
    yield* this.#stabilize()
    const [outcome] = outcomes
    const hasSucceeded = elected.get(old.term + 1) === id
    const isUntrue = outcome?._tag === "Done"
      ? elected.get(outcome.term) !== outcome.leaderId
      : outcome?._tag === "Refused" && hasSucceeded
    if (isUntrue) throw this.#violation(`the transfer to ${id} was wrongly reported as ${JSON.stringify(outcome)}`)
    if (!hasSucceeded && healthy.includes(to)) throw this.#violation(`the transfer to ${id} failed`)
    this.counts[hasSucceeded ? "transfers" : "failedTransfers"] += 1
  }

  *#promote(): Steps {
    const learner = this.#scenario.voters
    this.#testbed.start(learner)
    yield* this.#until("the learner is not promoted", () => {
      const leader = this.#leader()
      return leader && memberOf(leader.state, this.#testbed.nodes[learner]!.id)?.voter
    })
    yield* this.#stabilize()
    this.counts.promotions += 1
  }

  #inject(fault: LastingFault, ranked: ReadonlyArray<number>): void {
    const testbed = this.#testbed
    const [node, peer] = [ranked[fault.rank]!, ranked["peerRank" in fault ? fault.peerRank : fault.rank]!]
    const names = [...new Set([node, peer])].map((at) => testbed.nodes[at]!.id)
    this.#recorder.note(node === peer ? "crash" : "cut", `lasting fault: ${fault.kind} ${names.join(" ")}`, node)
    const periodMillis = this.#rng.pick([100, 300, 700])
    switch (fault.kind) {
      case "kill":
        return testbed.kill(node)
      case "freeze":
        return testbed.freeze(node)
      case "crash-loop":
        return this.#every(periodMillis, (round) => round % 4 === 0 ? testbed.kill(node) : testbed.start(node))
      case "slow-disk":
        return testbed.setSyncMillis(node, this.#rng.pick([700, 3_000]))
      case "hung-disk":
        return testbed.setSyncMillis(node, foreverMillis)
      case "full-disk":
        return testbed.fillDisk(node)
      case "cut":
        return testbed.cut(node, peer)
      case "drop-sent":
        return testbed.drop(node, peer)
      case "drop-received":
        return testbed.drop(peer, node)
      case "drop-both":
        testbed.drop(node, peer)
        return testbed.drop(peer, node)
      case "flap":
        return this.#every(periodMillis, (round) => testbed[round % 3 === 0 ? "cut" : "restore"](node, peer))
    }
  }

  /** The nodes that consider themselves leader, latest term first. */
  #leaders() {
    return this.#testbed.nodes
      .flatMap(({ state }, at) => state && isLeading(state) ? { at, state, term: state.term } : [])
      .toSorted((a, b) => b.term - a.term)
  }

  /** The latest leader, if it has committed an entry. */
  #leader(afterTerm = 0) {
    const [leader] = this.#leaders()
    return leader && leader.term > afterTerm && hasCommittedInTerm(leader.state) ? leader : undefined
  }

  #every(millis: number, run: (round: number) => void): void {
    this.#periodic.push({ steps: millis / stepMillis, run })
  }

  *#wait(millis: number): Steps {
    for (let waited = 0; waited < millis; waited += stepMillis) {
      yield
      this.#step += 1
      for (const { run, steps } of this.#periodic) if (this.#step % steps === 0) run(this.#step / steps)
    }
  }

  *#until<A>(failure: string, poll: () => A | false | undefined, millisMax = goalMillisMax): Steps<A> {
    for (let waited = 0; waited <= millisMax; waited += stepMillis) {
      const result = poll()
      if (result !== false && result !== undefined) return result
      yield* this.#wait(stepMillis)
    }
    throw this.#violation(`${failure} within ${millisMax} ms`)
  }

  #violation(failure: string): Error {
    const nodes = this.#testbed.nodes.map(({ id, state }) =>
      state ? `${id} ${state.role._tag} term ${state.term} commit ${state.commitIndex}` : `${id} down`
    )
    return new Error(`${failure}: ${nodes.join("; ")}`)
  }
}
