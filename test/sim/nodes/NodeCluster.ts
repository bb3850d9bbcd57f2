/**
 * The nodes of a run and their life cycle. A node whose disk fails stops by itself, and is restarted once the disk is
 * repaired.
 */
import { Cause, type Clock, Effect, Exit, type Scope } from "effect"
import { NodeId } from "../../../src/raft/Membership.ts"
import { hasAllStores, mayLose } from "../../../src/sim/DiskLossPolicy.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { drawRate, type Scenario } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { NodeDisk } from "./NodeDisk.ts"
import { NodeHost, type Running } from "./NodeHost.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { NodeWorld } from "./NodeWorld.ts"
import type { Oracle } from "./Oracle.ts"
import { drawWallOff, SimClock } from "./SimClock.ts"
import type { TurnObserver } from "./TurnObserver.ts"
import type { ViolationLog } from "./ViolationLog.ts"

export class NodeCluster {
  readonly hosts: ReadonlyArray<NodeHost>
  readonly network: MemoryNetwork["Service"]
  crashes = 0
  kills = 0
  brokenDisks = 0
  lostDisks = 0
  corruptDisks = 0
  readonly #scenario: Scenario
  readonly #rng: Rng
  readonly #delays: Rng
  readonly #kills: Rng
  readonly #recorder: SimRecorder
  /** Starts a fiber that ends with the run. */
  readonly #fork: <A>(effect: Effect.Effect<A>) => Effect.Effect<unknown>
  /** Whether the fault phase is over: all faults are healed, and no new ones are injected. */
  isOver = false
  readonly #violations: ViolationLog
  readonly #world: NodeWorld
  readonly #now: () => number
  /** A requested removal may still take effect until this time. */
  #removingUntil = -Infinity

  constructor(
    context: {
      readonly network: MemoryNetwork["Service"]
      readonly scenario: Scenario
      readonly oracle: Oracle
      readonly turnObserver: TurnObserver
      readonly world: NodeWorld
      readonly clock: Clock.Clock
      readonly violations: ViolationLog
      readonly stats: NodeStats
      readonly rng: Rng
      readonly recorder: SimRecorder
      readonly scope: Scope.Scope
    }
  ) {
    const { recorder, clock, network, oracle, rng, violations, scenario, scope, stats, turnObserver, world } = context
    this.network = network
    this.#delays = rng.fork()
    this.#kills = new Rng(scenario.seed).fork()
    this.#now = () => clock.currentTimeMillisUnsafe()
    this.#world = world
    this.#scenario = scenario
    this.#violations = violations
    this.#rng = rng
    this.#recorder = recorder
    this.#fork = (effect) => Effect.forkIn(effect, scope)
    const ids = Array.from({ length: scenario.voters + sparesOf(scenario) }, (_, at) => NodeId.make(`node${at + 1}`))
    const isInitialVoter = (at: number) => at < scenario.voters
    const peers = new Map(
      ids.map((id, at) => [id, { host: "127.0.0.1", port: 9081 + at, isInitialVoter: isInitialVoter(at) }])
    )
    this.hosts = ids.map((id, at) => {
      const own = rng.fork()
      const place = {
        id,
        at,
        joins: !isInitialVoter(at) && !scenario.hasLongLists,
        disk: new NodeDisk(id, rng.fork(), scenario.syncMillisMax),
        clock: new SimClock(clock, drawRate(scenario, own), drawWallOff(own))
      }
      return new NodeHost(place, { network, peers, oracle, turnObserver, violations, stats, scenario, rng: rng.fork() })
    })
    world.nodes = this.hosts
  }

  get up(): ReadonlyArray<Running> {
    return this.hosts.flatMap(({ running }) => running ? [running] : [])
  }

  get leader(): Effect.Effect<NodeHost | undefined> {
    const statusOf = (host: NodeHost) => Effect.suspend(() => host.running?.node.status ?? Effect.undefined)
    return Effect.map(
      Effect.all(this.hosts.map((host) => Effect.map(statusOf(host), (status) => [host, status] as const))),
      (all) =>
        all.filter(([, status]) => status?.role === "Leader")
          .toSorted(([, a], [, b]) => (b?.term ?? 0) - (a?.term ?? 0))[0]?.[0]
    )
  }

  /** Forks an effect into a fiber that ends with the run. */
  background(effect: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.asVoid(this.#fork(effect))
  }

  /** Starts the node in the background, because that takes a while on a slow disk. */
  start(host: NodeHost): Effect.Effect<void> {
    return this.background(Effect.gen({ self: this }, function*() {
      const { incarnation } = host
      yield* host.start
      if (host.incarnation !== incarnation) return
      if (!host.running) return yield* this.#tryAgain(host)
      yield* this.#ended(host, incarnation, yield* Effect.exit(host.running.node.join))
    }))
  }

  crash(host: NodeHost): Effect.Effect<void> {
    if (host.isDown) return Effect.void
    const isKill = this.#kills.chance(this.#scenario.killRate)
    this.crashes += 1
    if (isKill) this.kills += 1
    this.#recorder.note("crash", `${host.id} ${isKill ? "is killed" : "crashes"}`, host.at)
    return Effect.andThen(host.crash(isKill ? "killed" : "power"), this.#startLater(host))
  }

  /** Heals all faults, and starts all nodes that are down. */
  heal(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.isOver = true
      this.#recorder.note("heal", "all faults are healed; fault injection stops")
      for (const { disk } of this.hosts) disk.restore()
      yield* this.repairAll()
      for (const host of this.hosts) {
        if (yield* this.#isLost(host)) yield* host.crash("killed")
        if (host.isDown) yield* this.start(host)
      }
    })
  }

  /**
   * Whether a joining node has not found the cluster. It knows only the addresses that it was started with, so an
   * operator must restart it if the initial voters have moved.
   */
  #isLost({ at, running }: NodeHost): Effect.Effect<boolean> {
    if (running === undefined || at < this.#scenario.voters) return Effect.succeed(false)
    return Effect.map(running.node.status, ({ lastApplied, leaderId }) => lastApplied === 0 && leaderId === null)
  }

  /** Restores all links, each with its own delay. */
  repairAll(): Effect.Effect<void> {
    const pairs = this.hosts.flatMap((a) => this.hosts.filter(({ at }) => at > a.at).map((b) => [a, b] as const))
    const { network } = this
    return Effect.forEach(
      pairs,
      ([a, b]) => Effect.andThen(network.repair(a.id, b.id), network.delay(a.id, b.id, this.#drawDelay())),
      { discard: true }
    )
  }

  /** Draws a link delay that lets the two round trips of an election fit into an election timeout. */
  #drawDelay(): number {
    return this.isOver ? 0 : Math.floor(this.#delays.next() * this.#scenario.delayMillisMax / 2)
  }

  // Called when a node stops. If the simulation stopped it, its incarnation has already ended.
  #ended(host: NodeHost, incarnation: number, exit: Exit.Exit<never, unknown>): Effect.Effect<void> {
    if (host.incarnation !== incarnation || Exit.isSuccess(exit)) return Effect.void
    this.brokenDisks += 1
    host.lastError = Cause.pretty(exit.cause).split("\n")[0] ?? ""
    // A node handles all expected failures, so a defect is a bug. So is an error about a different cluster or a stale
    // store: all nodes belong to one cluster, and no data directory is rolled back.
    const isDefect = exit.cause.reasons.some(({ _tag }) => _tag === "Die")
    const isImpossible = impossible.test(host.lastError)
    if (isDefect || isImpossible) this.#violations.report(`${host.id} stopped unexpectedly: ${host.lastError}`)
    this.#recorder.note("disk", `${host.id} stops: ${host.lastError}`, host.at)
    const how = this.#kills.chance(this.#scenario.killRate) ? "killed" : "power"
    return Effect.andThen(host.crash(how), this.#tryAgain(host))
  }

  /**
   * Records the start or the response of a member removal, which may still take effect some time after its response.
   */
  removing(isDone: boolean): void {
    this.#removingUntil = isDone ? this.#now() + removalMillisMax : Infinity
  }

  mayRemove({ id }: NodeHost): boolean {
    return this.#isBootstrapped && hasAllStores(this.#world, id)
  }

  get #isBootstrapped(): boolean {
    return this.#world.configs.length > 0
  }

  /** No disk may be lost before the bootstrap is committed, because its empty replacement could not know of it. */
  #mayLose(host: NodeHost): boolean {
    return this.#isBootstrapped && mayLose(this.#world, host)
  }

  /** Crashes the node, and wipes or corrupts its disk. */
  loseDisk(host: NodeHost): Effect.Effect<void> {
    if (this.#removingUntil > this.#now() || host.disk.isCorrupt || !this.#mayLose(host)) return Effect.void
    const isLost = this.#rng.chance(0.5)
    if (isLost) this.lostDisks += 1
    else this.corruptDisks += 1
    this.#recorder.note("wipe", `${host.id} ${isLost ? "loses its disk" : "has a corrupt disk"}`, host.at)
    const done = Effect.sync(() => isLost ? this.#replaceDisk(host) : host.disk.corrupt())
    return Effect.andThen(host.crash(), Effect.andThen(done, this.#startLater(host)))
  }

  /** Restarts a node, first replacing its disk if only that can fix the failure. */
  #tryAgain(host: NodeHost): Effect.Effect<void> {
    return Effect.suspend(() => {
      const needsEmptyDisk = host.disk.isCorrupt || outside.test(host.lastError)
      if (needsEmptyDisk && this.#mayLose(host)) this.#replaceDisk(host)
      return this.#startLater(host)
    })
  }

  #replaceDisk(host: NodeHost): void {
    host.disk.wipe()
    host.joins = true
    host.lastError = ""
  }

  #startLater(host: NodeHost): Effect.Effect<void> {
    const millis = this.isOver ? 10 : this.#rng.between(1, this.#scenario.restartMillisMax)
    const start = Effect.suspend(() => {
      if (!host.isDown) return Effect.void
      this.#recorder.note("start", `${host.id} restarts`, host.at)
      return this.start(host)
    })
    return Effect.asVoid(this.#fork(Effect.delay(start, millis)))
  }
}

/** Matches the errors of a node that is no longer a member. */
const outside = /was removed from its cluster|is not a member of the cluster/

const impossible = /has the data of cluster|has a stale data directory/

/** Nodes that join the cluster later, in runs with an operator. More than seven nodes take too long to simulate. */
const sparesOf = ({ changeMillis, spares, voters }: Scenario): number =>
  changeMillis === 0 ? 0 : Math.min(spares, 7 - voters)

/** The longest time that a removal request may wait in the inbox of a paused leader. */
const removalMillisMax = 3000
