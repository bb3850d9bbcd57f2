/**
 * Begins, repeats and ends the faults of a run in liveness mode, and loses packets on all links.
 */
import type { Rng } from "../../../src/sim/Rng.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { type Fault, type LivenessScenario, range } from "./LivenessScenario.ts"
import { foreverMillis, stepMillis, type Testbed } from "./Testbed.ts"

type TimedFault = Fault & { readonly millis: number }

interface Effects {
  /** Runs periodically while the fault lasts. */
  readonly repeat?: (round: number) => void
  readonly end?: () => void
}

interface Active extends Effects {
  readonly fault: TimedFault
  readonly periodMillis: number
  elapsedMillis: number
}

interface Link {
  readonly a: number
  readonly b: number
  isFaulty: boolean
  recoversAtMillis: number
  delayMillis: number
}

const faultyLossRate = 0.1

/** Linux retransmits after a round trip plus this time, and doubles the timeout with each further loss. */
const retransmissionMillisMin = 200

export class FaultInjector {
  readonly #liveness: LivenessScenario["liveness"]
  readonly #testbed: Testbed
  readonly #recorder: SimRecorder
  readonly #rng: Rng
  readonly #links: ReadonlyArray<Link>
  readonly #active = new Set<Active>()

  constructor({ liveness }: LivenessScenario, testbed: Testbed, recorder: SimRecorder, rng: Rng) {
    this.#liveness = liveness
    this.#testbed = testbed
    this.#recorder = recorder
    this.#rng = rng
    const healthy = { isFaulty: false, recoversAtMillis: 0, delayMillis: 0 }
    this.#links = range(testbed.nodes.length).flatMap((b) => range(b).map((a) => ({ a, b, ...healthy })))
  }

  /** Whether only lasting faults remain. */
  get isSettled(): boolean {
    return [...this.#active].every(({ fault }) => fault.millis === foreverMillis)
  }

  /** Whether the node has a fault. A faulty link counts for only one of its nodes. */
  affects(node: number): boolean {
    return [...this.#active].some(({ fault }) => fault.node === node)
  }

  begin(fault: TimedFault): void {
    this.#note(fault.millis === foreverMillis ? "lasting fault" : "fault", fault)
    const effects = "peer" in fault ? this.#breakLink(fault) : this.#breakProcess(fault)
    this.#active.add({ ...effects, fault, periodMillis: this.#rng.pick([100, 300, 700]), elapsedMillis: 0 })
  }

  /** Must be called every `stepMillis`. */
  step(): void {
    for (const link of this.#links) this.#losePackets(link)
    for (const active of this.#active) {
      const { end, fault, periodMillis, repeat } = active
      active.elapsedMillis += stepMillis
      if (active.elapsedMillis >= fault.millis) {
        this.#active.delete(active)
        this.#note("end of fault", fault)
        end?.()
      } else if (active.elapsedMillis % periodMillis === 0) repeat?.(active.elapsedMillis / periodMillis - 1)
    }
  }

  #breakProcess({ kind, millis, node }: Exclude<TimedFault, { peer: number }>): Effects {
    const testbed = this.#testbed
    const start = () => testbed.start(node)
    switch (kind) {
      case "kill":
        testbed.kill(node)
        return { end: start }
      case "crash-loop":
        return { repeat: (round) => round % 4 === 0 ? testbed.kill(node) : start(), end: start }
      case "freeze":
        testbed.freeze(node, millis)
        return {}
      case "full-disk":
        testbed.fillDisk(node, millis)
        return {}
      case "slow-disk":
      case "hung-disk":
        testbed.setSyncMillis(node, kind === "slow-disk" ? this.#liveness.slowSyncMillis : millis)
        return { end: () => testbed.setSyncMillis(node, this.#liveness.syncMillis[node]!) }
    }
  }

  #breakLink({ kind, node, peer }: Extract<TimedFault, { peer: number }>): Effects {
    const testbed = this.#testbed
    const restore = () => testbed.restore(node, peer)
    if (kind === "flap") {
      return { repeat: (round) => round % 3 === 0 ? testbed.cut(node, peer) : restore(), end: restore }
    }
    if (kind === "lossy") {
      const link = this.#links.find(({ a, b }) => a === Math.min(node, peer) && b === Math.max(node, peer))!
      link.isFaulty = true
      return { end: () => void (link.isFaulty = false) }
    }
    if (kind === "cut") testbed.cut(node, peer)
    if (kind === "drop-sent" || kind === "drop-both") testbed.drop(node, peer)
    if (kind === "drop-received" || kind === "drop-both") testbed.drop(peer, node)
    return { end: restore }
  }

  /**
   * Decides how often the packets of the next step are lost. TCP turns each loss into a delay. A healthy link loses no
   * further packet while it recovers, because no bound holds for an arbitrary series of losses.
   */
  #losePackets(link: Link): void {
    const timeoutMillis = retransmissionMillisMin + this.#liveness.roundTripMillis[link.a]![link.b]!
    const now = this.#testbed.now()
    let delayMillis = 0
    while (link.isFaulty ? this.#rng.chance(faultyLossRate) : this.#isLostOnHealthy(link, now)) {
      delayMillis = 2 * delayMillis + timeoutMillis
      link.recoversAtMillis = now + 3 * timeoutMillis
    }
    if (delayMillis !== link.delayMillis) this.#testbed.setExtraDelay(link.a, link.b, delayMillis)
    link.delayMillis = delayMillis
  }

  #isLostOnHealthy({ recoversAtMillis }: Link, now: number): boolean {
    return now >= recoversAtMillis && this.#rng.chance(this.#liveness.lossRate)
  }

  #note(event: string, fault: Fault): void {
    const names = ("peer" in fault ? [fault.node, fault.peer] : [fault.node]).map((at) => this.#testbed.nodes[at]!.id)
    this.#recorder.note("peer" in fault ? "cut" : "crash", `${event}: ${fault.kind} ${names.join(" ")}`, fault.node)
  }
}
