/**
 * A run in liveness mode, for either harness. The cluster bootstraps, and goes through the scenario's incidents. Some
 * faults never heal. Within a bound, a stable leader must commit, transfer its leadership, and promote a learner.
 */
import { hasCommittedInTerm, isLeading, memberOf } from "../../../src/raft/RaftState.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { AdminOutcome } from "../../../src/transport/AdminRequest.ts"
import { FaultInjector } from "./FaultInjector.ts"
import { type Incident, type LivenessScenario, range } from "./LivenessScenario.ts"
import { foreverMillis, proposalMillis, stepMillis, type Testbed } from "./Testbed.ts"

/** The harness advances its time by `stepMillis` at each `yield`. */
type Steps<A = void> = Generator<void, A, void>

/** The bound for the goals of which the manual states no duration. */
const goalMillisMax = 20_000

/** A leader is stable once it has kept its term, and has committed without a longer gap, for this long. */
const stableMillis = 3_000
const gapMillisMax = 2_000

/** How long the cluster is observed after the last incident. A disk counts as hung after 5 s. */
const observedMillis = 10_000

/** A blocked leader resigns after about a second, or once the idle timeout has revealed the loss of a link. */
const resignationMillisMax = 2_000

const failoverTermsMax = 3

/** The first election needs every vote, so any second candidate splits it. */
const bootstrapTermsMax = 6

/** The nodes need this long to measure their round trips. */
const measuringMillis = 5_000

export class LivenessRun {
  readonly counts = {
    failovers: 0,
    failoversInOneTerm: 0,
    recoveries: 0,
    keptLeaders: 0,
    transfers: 0,
    failedTransfers: 0,
    promotions: 0
  }
  readonly #scenario: LivenessScenario
  readonly #testbed: Testbed
  readonly #recorder: SimRecorder
  readonly #rng: Rng
  readonly #faults: FaultInjector
  /** The longest round trip plus the longest sync of healthy nodes: the unit of the manual's failover time. */
  readonly #commitMillis: number
  readonly #periodic: Array<{ readonly steps: number; readonly run: () => void }> = []
  #step = 0
  #isLoaded: boolean

  constructor(scenario: LivenessScenario, testbed: Testbed, recorder: SimRecorder) {
    this.#scenario = scenario
    this.#testbed = testbed
    this.#recorder = recorder
    this.#rng = new Rng(scenario.seed).fork()
    this.#faults = new FaultInjector(scenario, testbed, recorder, this.#rng.fork())
    const { isIdle, roundTripMillis, syncMillis } = scenario.liveness
    this.#commitMillis = Math.max(...roundTripMillis.flat()) + Math.max(...syncMillis)
    this.#isLoaded = !isIdle
  }

  /** Throws if the cluster misses a goal. */
  *steps(): Steps {
    const { liveness: { goal, incidents }, voters } = this.#scenario
    this.#every(proposalMillis, () => {
      if (this.#isLoaded) { for (const { at } of this.#leaders()) this.#testbed.propose(at) }
    })
    yield* this.#bootstrap()
    for (const incident of incidents) yield* this.#play(incident)
    if (goal === "slow-quorum" || goal === "lossy-quorum") return yield* this.#keepLeader()
    if (goal === "failover") yield* this.#failOver()
    else yield* this.#recover()
    this.#isLoaded = true
    yield* this.#stabilize()
    const healthy = range(voters).filter((node) => !this.#faults.affects(node))
    if (healthy.length > voters / 2) yield* this.#transfer(healthy)
    // A learner is promoted only if the other voters remain a majority without it.
    if (healthy.length > (voters + 1) / 2) yield* this.#promote()
  }

  *#bootstrap(): Steps {
    const intervalMillis = this.#rng.pick([0, 0, 700])
    for (const node of range(this.#scenario.voters)) {
      this.#testbed.start(node)
      yield* this.#wait(intervalMillis)
    }
    const { term } = yield* this.#until("the cluster does not bootstrap", () => this.#leader())
    if (term > bootstrapTermsMax) throw this.#violation(`the bootstrap took ${term} terms`)
    yield* this.#wait(this.#rng.between(2_000, 3_000))
  }

  *#play(incident: Incident): Steps {
    if (incident.kind === "wait") return yield* this.#wait(incident.millis)
    if (incident.kind !== "elect") return this.#faults.begin(incident)
    const hasLeader = () => this.#leader() !== undefined
    const isElected = () => this.#leader()?.at === incident.node
    // Other faults may prevent the transfer.
    yield* this.#poll(hasLeader, this.#electionMillisMax)
    if (!hasLeader() || isElected()) return
    this.#testbed.transfer(this.#leader()!.at, incident.node, () => {})
    yield* this.#poll(isElected, this.#electionMillisMax)
  }

  get #electionMillisMax(): number {
    return 1_000 + 12 * this.#commitMillis
  }

  /** The crash of the leader alone has the tightest bounds. */
  *#failOver(): Steps {
    const old = yield* this.#until("a healthy cluster has no leader", () => this.#leader())
    this.#faults.begin({ kind: "kill", node: old.at, millis: foreverMillis })
    const successor = () => this.#leader(old.term)
    const { term } = yield* this.#until("the killed leader has no successor", successor, this.#electionMillisMax)
    if (term > old.term + failoverTermsMax) throw this.#violation(`the failover took ${term - old.term} terms`)
    this.counts.failovers += 1
    if (term === old.term + 1) this.counts.failoversInOneTerm += 1
  }

  /**
   * Once only the lasting faults remain, no pause in commits may exceed a resignation and a failover whose vote splits
   * once. The manual states five commit times for each election.
   */
  *#recover(): Steps {
    yield* this.#until("a fault does not end", () => this.#faults.isSettled)
    yield* this.#wait(this.#isLoaded ? 0 : 1_000)
    this.#isLoaded = true
    const pauseMillisMax = resignationMillisMax + this.#scenario.timings.electionMillisMax + 10 * this.#commitMillis
    const until = this.#testbed.now() + observedMillis
    while (this.#testbed.now() < until) {
      const committed = this.#commitIndex()
      yield* this.#until("nothing is committed", () => this.#commitIndex() > committed, pauseMillisMax)
    }
    this.counts.recoveries += 1
  }

  /** No other leader would commit sooner, so an election would only add a pause. */
  *#keepLeader(): Steps {
    const [first] = this.#scenario.liveness.incidents
    const [leader] = this.#leaders()
    if (first?.kind !== "elect" || leader?.at !== first.node) return
    const isDeposed = () => this.#leaders()[0]?.term !== leader.term
    if (yield* this.#poll(isDeposed, observedMillis)) throw this.#violation("a leader that can commit is replaced")
    if (this.#commitIndex() === leader.state.commitIndex) throw this.#violation("the leader commits nothing")
    this.counts.keptLeaders += 1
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

  /** A transfer between healthy nodes must succeed, unless packets are lost. Every outcome must be truthful. */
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
    const mustSucceed = healthy.includes(to) && this.#scenario.liveness.lossRate === 0
    if (mustSucceed && !hasSucceeded) throw this.#violation(`the transfer to ${id} failed`)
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

  #commitIndex(): number {
    return Math.max(...this.#testbed.nodes.map(({ state }) => state?.commitIndex ?? 0))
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

  #every(millis: number, run: () => void): void {
    this.#periodic.push({ steps: millis / stepMillis, run })
  }

  *#wait(millis: number): Steps {
    for (let waited = 0; waited < millis; waited += stepMillis) {
      yield
      this.#step += 1
      this.#faults.step()
      for (const { run, steps } of this.#periodic) if (this.#step % steps === 0) run()
    }
  }

  /** Returns the first result, or undefined if there is none in time. */
  *#poll<A>(poll: () => A | false | undefined, millisMax: number): Steps<A | undefined> {
    for (let waited = 0; waited <= millisMax; waited += stepMillis) {
      const result = poll()
      if (result !== false && result !== undefined) return result
      yield* this.#wait(stepMillis)
    }
    return undefined
  }

  *#until<A>(failure: string, poll: () => A | false | undefined, millisMax = goalMillisMax): Steps<A> {
    const result = yield* this.#poll(poll, millisMax)
    if (result === undefined) throw this.#violation(`${failure} within ${millisMax} ms`)
    return result
  }

  #violation(failure: string): Error {
    const nodes = this.#testbed.nodes.map(({ id, state }) =>
      state ? `${id} ${state.role._tag} term ${state.term} commit ${state.commitIndex}` : `${id} down`
    )
    return new Error(`${failure}: ${nodes.join("; ")}`)
  }
}
