/**
 * Injects the scenario's faults: crashes and restarts, disk loss, pauses, partitions, slow or full disks, and backward
 * clock steps. Two faults are triggered by events instead of time: one hits a newly elected leader, the other a node
 * that is installing a snapshot.
 */
import { hasRaftState, mayLose } from "../DiskLossPolicy.ts"
import { type Fault, pickAt, sideOf } from "../FaultSchedule.ts"
import type { Rng } from "../Rng.ts"
import type { Scenario } from "../Scenario.ts"
import type { SimRecorder } from "../SimRecorder.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import type { SimNetwork } from "./SimNetwork.ts"
import type { SimNode } from "./SimNode.ts"
import type { SimWorld } from "./SimWorld.ts"

interface Context {
  readonly world: SimWorld
  readonly network: SimNetwork
  readonly scenario: Scenario
  readonly scheduler: Scheduler
  readonly rng: Rng
  readonly recorder: SimRecorder
}

export class Faults {
  crashes = 0
  wipes = 0
  cuts = 0
  pauses = 0
  diskFaults = 0
  clockSteps = 0
  #isOver = false
  readonly #context: Context
  readonly #rng: Rng

  constructor(context: Context) {
    this.#context = context
    this.#rng = context.rng
  }

  begin(): void {
    const { scenario: { faults, startMillisMax }, scheduler, world } = this.#context
    for (const node of world.nodes) scheduler.after(this.#rng.next() * startMillisMax, () => node.start())
    for (const fault of faults) {
      scheduler.after(fault.atMillis, () => {
        if (!this.#isOver) this.#inject(fault)
      })
    }
  }

  /** Heals all faults and stops injecting new ones. */
  end(): void {
    const { recorder, network, world } = this.#context
    this.#isOver = true
    network.heal()
    network.isPerfect = true
    recorder.note("heal", "all faults are healed; fault injection stops")
    for (const node of world.nodes) {
      node.syncMillisMax = 1
      node.stuckUntil = 0
      node.pause(0)
      node.start()
    }
  }

  /** Sometimes crashes or isolates a newly elected leader, which leaves its entries on only a few disks. */
  elected(node: SimNode): void {
    const { scenario: { delayMillisMax, huntsLeaders }, scheduler } = this.#context
    if (!huntsLeaders || this.#isOver || !this.#rng.chance(0.6)) return
    scheduler.after(this.#rng.next() * 3 * delayMillisMax, () => {
      if (this.#isOver) return
      if (this.#rng.chance(0.7)) this.#crash(node)
      else this.#partition(new Set([node]))
    })
  }

  /** Sometimes crashes a node during snapshot installation, which leaves the new snapshot next to the old log. */
  installing(node: SimNode): void {
    if (this.#isOver || !this.#rng.chance(this.#context.scenario.installCrashRate)) return
    this.#context.scheduler.after(this.#rng.next() * node.syncMillisMax, () => {
      if (!this.#isOver) this.#crash(node)
    })
  }

  #inject(fault: Fault): void {
    const { nodes } = this.#context.world
    const one = pickAt(nodes, fault.node)
    const leader = nodes.find(({ isLeader }) => isLeader)
    switch (fault.kind) {
      case "crash":
        return this.#crash(one)
      case "crash-leader":
        return leader && this.#crash(leader)
      case "crash-all":
        return nodes.forEach((node) => this.#crash(node))
      case "pause":
        return this.#pause(one, fault.millis)
      case "pause-leader":
        return leader && this.#pause(leader, fault.millis)
      case "slow-disk":
      case "full-disk":
        return this.#stallDisk(one, fault)
      case "clock-back":
        return this.#setBack(one, fault.millis)
      case "wipe":
        return this.#wipe(one)
      default:
        return this.#injectLinkFault(fault, one, leader)
    }
  }

  #injectLinkFault(fault: Fault, one: SimNode, leader: SimNode | undefined): void {
    const { network, world: { nodes } } = this.#context
    const sides = sideOf(nodes.length, fault)
    switch (fault.kind) {
      case "partition":
        return this.#partition(new Set(nodes.filter(({ at }) => sides[at])))
      case "isolate-leader":
        return leader && this.#partition(new Set([leader]))
      case "cut-link":
        return this.#cut([one], [pickAt(nodes, fault.other)], true)
      case "cut-one-way":
        return this.#cut([one], [pickAt(nodes, fault.other)], false)
      case "flap":
        return this.#flap(one, pickAt(nodes, fault.other), 6, fault.millis / 6)
      case "heal":
        this.#context.recorder.note("heal", "all links are restored")
        return network.heal()
      default:
        throw new Error(`unknown fault: ${fault.kind}`)
    }
  }

  #crash(node: SimNode): void {
    if (!node.isUp) return
    this.crashes += 1
    this.#context.recorder.note("crash", `${node.id} crashes`, node.at)
    node.crash()
    this.#context.network.crashed(node)
    this.#restart(node)
  }

  #pause(node: SimNode, millis: number): void {
    this.pauses += 1
    this.#context.recorder.note("pause", `${node.id} pauses for ${millis} ms`, node.at)
    node.pause(millis)
  }

  #stallDisk(node: SimNode, { kind, millis }: Fault): void {
    this.diskFaults += 1
    const text = kind === "full-disk" ? "is full" : "hangs"
    this.#context.recorder.note("disk", `the disk of ${node.id} ${text} for ${millis} ms`, node.at)
    node.stuckUntil = this.#context.scheduler.now + millis
  }

  #setBack(node: SimNode, millis: number): void {
    this.clockSteps += 1
    this.#context.recorder.note("clock", `the clock of ${node.id} jumps back by ${millis} ms`, node.at)
    node.setClockBack(millis)
  }

  #wipe(node: SimNode): void {
    const { recorder, network, world } = this.#context
    if (!mayWipe(world, node)) return
    this.wipes += 1
    recorder.note("wipe", `${node.id} loses its disk`, node.at)
    node.wipe()
    // Most wiped nodes request to rejoin, provided that a cluster exists.
    node.requestsJoin = world.committed.length > 0 && this.#rng.chance(0.8)
    if (node.requestsJoin) node.members = []
    network.crashed(node)
    this.#restart(node)
  }

  #restart(node: SimNode): void {
    const { recorder, scenario: { restartMillisMax }, scheduler } = this.#context
    scheduler.after(this.#rng.between(1, restartMillisMax), () => {
      if (!node.isUp) recorder.note("start", `${node.id} restarts`, node.at)
      node.start()
    })
  }

  #partition(side: ReadonlySet<SimNode>): void {
    const others = this.#context.world.nodes.filter((node) => !side.has(node))
    if (side.size > 0 && others.length > 0) this.#cut([...side], others, true)
  }

  #cut(some: ReadonlyArray<SimNode>, others: ReadonlyArray<SimNode>, bothWays: boolean): void {
    const { recorder, network } = this.#context
    if (some.length === 1 && others.length === 1 && some[0] === others[0]) return
    for (const a of some) {
      for (const b of others) {
        if (a === b) continue
        this.cuts += 1
        network.cut(a, b)
        if (bothWays) network.cut(b, a)
      }
    }
    const names = (nodes: ReadonlyArray<SimNode>) => nodes.map(({ id }) => id).join(" ")
    recorder.note("cut", `${names(some)} ${bothWays ? "partitioned from" : "cannot reach"} ${names(others)}`)
  }

  /** Cuts and restores the connection between two nodes several times. */
  #flap(a: SimNode, b: SimNode, times: number, millis: number): void {
    if (times === 0 || this.#isOver || a === b) return
    const { network, scheduler } = this.#context
    if (times % 2 === 0) this.#cut([a], [b], true)
    else {
      network.restore(a, b)
      this.#context.recorder.note("heal", `the link between ${a.id} and ${b.id} is restored`)
    }
    scheduler.after(millis, () => this.#flap(a, b, times - 1, millis))
  }
}

/** Whether a node's disk may be wiped: the loss must be survivable, and must not enable a second bootstrap. */
const mayWipe = (world: SimWorld, node: SimNode): boolean =>
  !world.isShrinking() && mayLose(world, node) && avoidsSecondBootstrap(world, node)

const avoidsSecondBootstrap = ({ initialVoters, nodes }: SimWorld, node: SimNode): boolean => {
  const empty = nodes.slice(0, initialVoters).filter((other) =>
    other !== node && other.members.length > 0 && other.disk.log.lastIndex === 0
  )
  return !hasRaftState(node) || empty.length + 1 < initialVoters
}
