/**
 * Injects the scenario's faults into complete nodes, from the same schedule as the core harness. A single node cannot
 * be paused within this process, so its disk stalls instead, which blocks its turns.
 */
import { Effect } from "effect"
import { type Fault, pickAt, sideOf } from "../../../src/sim/FaultSchedule.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost } from "./NodeHost.ts"

export class NodeFaults {
  cuts = 0
  diskFaults = 0
  clockSteps = 0
  readonly #cluster: NodeCluster
  readonly #scenario: Scenario
  readonly #rng: Rng
  readonly #recorder: SimRecorder

  constructor(cluster: NodeCluster, scenario: Scenario, rng: Rng, recorder: SimRecorder) {
    this.#cluster = cluster
    this.#scenario = scenario
    this.#rng = rng
    this.#recorder = recorder
    for (const host of cluster.hosts) host.disk.beginsSnapshot = Effect.suspend(() => this.#beginsSnapshot(host))
  }

  inject(fault: Fault): Effect.Effect<void> {
    return Effect.flatMap(this.#cluster.leader, (leader) => this.#apply(fault, leader))
  }

  /**
   * May crash or partition a newly elected leader, which leaves its entries on only a few disks. The very first leader
   * then leaves a bootstrap entry that no other node has seen.
   */
  elected(host: NodeHost, isFirst: boolean): Effect.Effect<void> {
    const { delayMillisMax, huntsLeaders, syncMillisMax } = this.#scenario
    if (!huntsLeaders || !this.#rng.chance(isFirst ? 0.8 : 0.4)) return Effect.void
    const others = this.#cluster.hosts.filter((other) => other !== host)
    if (isFirst) {
      const crash = Effect.delay(this.#cluster.crash(host), this.#rng.between(0, 2 * syncMillisMax))
      return Effect.andThen(this.#cut([host], others), crash)
    }
    const fault = this.#rng.chance(0.7) ? this.#crash(host) : this.#cut([host], others)
    const inject = Effect.suspend(() => this.#cluster.isOver ? Effect.void : fault)
    return Effect.delay(inject, Math.floor(this.#rng.next() * delayMillisMax))
  }

  /**
   * Partitions a node while it slowly writes its own snapshot, so that a newer snapshot from the leader arrives just as
   * it finishes, and crashes it at that moment. Returns how long the disk stalls.
   */
  #beginsSnapshot(host: NodeHost): Effect.Effect<number> {
    if (this.#cluster.isOver || !this.#rng.chance(this.#scenario.installCrashRate / 2)) return Effect.succeed(0)
    const millis = this.#rng.between(200, 3000)
    const others = this.#cluster.hosts.filter((other) => other !== host)
    const back = Effect.forEach(others, ({ id }) => this.#cluster.network.repair(host.id, id), { discard: true })
    const crash = Effect.suspend(() => this.#cluster.isOver ? Effect.void : this.#cluster.crash(host))
    return this.#cut([host], others).pipe(
      Effect.andThen(this.#cluster.background(Effect.delay(back, millis * 0.4))),
      Effect.andThen(this.#cluster.background(Effect.delay(crash, millis + this.#rng.between(0, 60)))),
      Effect.as(millis)
    )
  }

  #apply(fault: Fault, leader: NodeHost | undefined): Effect.Effect<void> {
    const { hosts } = this.#cluster
    const one = pickAt(hosts, fault.node)
    const other = pickAt(hosts, fault.other)
    const sides = sideOf(hosts.length, fault)
    switch (fault.kind) {
      case "crash":
        return this.#crash(one)
      case "crash-leader":
        return leader ? this.#crash(leader) : Effect.void
      case "crash-all":
        return Effect.forEach(hosts, (host) => this.#cluster.crash(host), { discard: true })
      case "partition":
        return this.#cut(hosts.filter(({ at }) => sides[at]), hosts.filter(({ at }) => !sides[at]))
      case "isolate-leader":
        return leader ? this.#cut([leader], hosts.filter((host) => host !== leader)) : Effect.void
      case "cut-link":
      case "flap":
        return this.#cut([one], [other])
      case "cut-one-way":
        return this.#cutOneWay(one, other)
      case "heal":
        this.#recorder.note("heal", "all links are restored")
        return this.#cluster.repairAll()
      case "pause-leader":
        return leader ? this.#stall(leader, fault.millis) : Effect.void
      case "pause":
      case "slow-disk":
        return this.#stall(one, fault.millis)
      case "full-disk":
        return this.#fill(one, fault.millis)
      case "clock-back":
        return this.#setBack(one, fault.millis)
      case "wipe":
        return this.#cluster.loseDisk(one)
    }
  }

  /** Crashes the node now, or at one of its next disk operations. */
  #crash(host: NodeHost): Effect.Effect<void> {
    if (host.isDown || this.#rng.chance(0.6)) return this.#cluster.crash(host)
    host.disk.breakAfter(this.#rng.between(0, 12))
    return Effect.void
  }

  #stall({ at, disk, id }: NodeHost, millis: number): Effect.Effect<void> {
    this.diskFaults += 1
    this.#recorder.note("disk", `the disk of ${id} hangs for ${millis} ms`, at)
    disk.stall(millis)
    return Effect.void
  }

  #setBack({ at, clock, id }: NodeHost, millis: number): Effect.Effect<void> {
    this.clockSteps += 1
    this.#recorder.note("clock", `the clock of ${id} jumps back by ${millis} ms`, at)
    clock.setBack(millis)
    return Effect.void
  }

  #fill({ at, disk, id }: NodeHost, millis: number): Effect.Effect<void> {
    this.diskFaults += 1
    this.#recorder.note("disk", `the disk of ${id} is full for ${millis} ms`, at)
    disk.fill(true)
    return Effect.delay(Effect.sync(() => disk.fill(false)), millis)
  }

  #cut(some: ReadonlyArray<NodeHost>, others: ReadonlyArray<NodeHost>): Effect.Effect<void> {
    const silent = this.#rng.chance(this.#scenario.halfOpenRate)
    const pairs = some.flatMap((a) => others.filter((b) => a !== b).map((b) => [a, b] as const))
    this.cuts += pairs.length
    if (pairs.length > 0) this.#recorder.note("cut", `${namesOf(some)} partitioned from ${namesOf(others)}`)
    return Effect.forEach(pairs, ([a, b]) => this.#cluster.network.partition(a.id, b.id, { silent }), { discard: true })
  }

  #cutOneWay(from: NodeHost, to: NodeHost): Effect.Effect<void> {
    if (from === to) return Effect.void
    this.cuts += 1
    this.#recorder.note("cut", `${from.id} cannot reach ${to.id}`)
    return this.#cluster.network.hold(from.id, to.id)
  }
}

const namesOf = (hosts: ReadonlyArray<NodeHost>): string => hosts.map(({ id }) => id).join(" ")
