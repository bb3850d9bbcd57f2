/**
 * The nodes of a run and their life cycle. A node whose disk fails stops by itself, and is restarted once the disk is
 * repaired.
 */
import { Cause, type Context, Effect } from "effect"
import { NodeId } from "../../../src/raft/Membership.ts"
import { hasAllStores, mayLose } from "../../../src/sim/DiskLossPolicy.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { NodeDisk } from "./NodeDisk.ts"
import { type HostContext, NodeHost, type Running } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { NodeWorld } from "./NodeWorld.ts"
import { SimClock } from "./SimClock.ts"
import type { ViolationLog } from "./ViolationLog.ts"

export class NodeCluster {
  readonly hosts: ReadonlyArray<NodeHost>
  readonly network: MemoryNetwork["Service"]
  readonly #stats: NodeStats
  readonly #scenario: NodeScenario
  readonly #rng: Rng
  readonly #delays: Rng
  readonly #kills: Rng
  readonly #recorder: SimRecorder
  readonly #services: Context.Context<never>
  /** Whether the fault phase is over: all faults are healed, and no new ones are injected. */
  isOver = false
  readonly #violations: ViolationLog
  readonly #world: NodeWorld
  readonly #now: () => number
  /** A requested removal may still take effect until this time. */
  #removingUntil = -Infinity

  constructor(context: Omit<HostContext, "mayLose" | "peers">, services: Context.Context<never>) {
    const { network, recorder, rng, scenario, stats, time, violations, world } = context
    this.#stats = stats
    this.network = network
    this.#delays = rng.fork()
    this.#kills = new Rng(scenario.seed).fork()
    this.#now = time.now
    this.#world = world
    this.#scenario = scenario
    this.#violations = violations
    this.#rng = rng
    this.#recorder = recorder
    this.#services = services
    const ids = Array.from({ length: scenario.voters + sparesOf(scenario) }, (_, at) => NodeId.make(`node${at + 1}`))
    const isInitialVoter = (at: number) => at < scenario.voters
    const peers = new Map(
      ids.map((id, at) => [id, { host: "127.0.0.1", port: 9081 + at, isInitialVoter: isInitialVoter(at) }])
    )
    this.hosts = ids.map((id, at) => {
      const place = {
        id,
        at,
        joins: !isInitialVoter(at) && !scenario.hasLongLists,
        disk: new NodeDisk(id, rng.fork(), scenario.syncMillisMax),
        clock: SimClock.draw(time, scenario, rng)
      }
      return new NodeHost(place, { ...context, peers, mayLose: (host) => this.#mayLose(host), rng: rng.fork() })
    })
    world.nodes = this.hosts
  }

  get up(): ReadonlyArray<Running> {
    return this.hosts.flatMap(({ running }) => running ? [running] : [])
  }

  /** The leader of the highest term. */
  get leader(): NodeHost | undefined {
    const leaders = this.hosts.filter(({ running, state }) => running && state?.role._tag === "Leader")
    return leaders.toSorted((a, b) => b.state!.term - a.state!.term)[0]
  }

  peersOf(host: NodeHost): ReadonlyArray<NodeHost> {
    return this.hosts.filter((other) => other !== host)
  }

  /** Starts a fiber outside of all machines, so that no pause or crash affects it. */
  background(effect: Effect.Effect<unknown>): Effect.Effect<void> {
    const fork = Effect.runForkWith(this.#services)
    return Effect.sync(() => void fork(Effect.andThen(Effect.yieldNow, effect)).addObserver(this.#violations.observe))
  }

  /** Starts the node in the background, unless it is running or must stay down. */
  start(host: NodeHost): Effect.Effect<void> {
    return this.background(Effect.gen({ self: this }, function*() {
      if (!host.isDown || host.stoppedUntil > this.#now()) return
      if (host.incarnation > 0) this.#recorder.note("start", `${host.id} restarts`, host.at)
      host.joins ||= host.disk.isCorrupt && this.#rng.chance(0.7)
      const cause = yield* host.run
      if (cause !== null) yield* this.#ended(host, cause)
    }))
  }

  /** Crashes the node, and restarts it later. Returns false if the node is down. */
  crash(host: NodeHost): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      if (host.isDown) return false
      const isKill = this.#kills.chance(this.#scenario.killRate)
      if (isKill) this.#stats.kills += 1
      this.#recorder.note("crash", `${host.id} ${isKill ? "is killed" : "crashes"}`, host.at)
      yield* this.background(Effect.andThen(host.crash(isKill ? "killed" : "power"), this.#startLater(host)))
      return yield* Effect.as(Effect.yieldNow, true)
    })
  }

  /** Shuts the node down gracefully, and restarts it later. Returns false if the node was not running until then. */
  restart(host: NodeHost): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      if (!(yield* host.shutDown)) return false
      this.#recorder.note("crash", `${host.id} has shut down`, host.at)
      return yield* Effect.as(this.#startLater(host), true)
    })
  }

  /** Crashes the node now, or at one of its next disk operations. Returns whether the node has crashed. */
  fail(host: NodeHost): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      if (host.isDown || this.isOver || this.#rng.chance(0.6)) return this.crash(host)
      host.disk.breakAfter(this.#rng.between(0, 12))
      return Effect.succeed(false)
    })
  }

  /** Heals all faults, and starts all nodes that are down. */
  heal(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.isOver = true
      this.#recorder.note("heal", "all faults are healed; fault injection stops")
      for (const { disk } of this.hosts) disk.restore()
      yield* this.repairAll()
      for (const host of this.hosts) yield* this.start(host)
    })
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

  /** Called when a node fails to start, or stops by itself. */
  #ended(host: NodeHost, cause: Cause.Cause<unknown>): Effect.Effect<void> {
    host.lastError = Cause.pretty(cause).split("\n")[0] ?? ""
    if (host.lastError.includes(diskFailure)) this.#stats.brokenDisks += 1
    // A node handles all expected failures, so a defect is a bug. So is an error about a different cluster or a stale
    // store: all nodes belong to one cluster, and no data directory is rolled back.
    const isDefect = Cause.hasDies(cause)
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
    return this.#isBootstrapped && this.#removingUntil <= this.#now() && mayLose(this.#world, host)
  }

  /** Crashes the node, and wipes or corrupts its disk. Returns false if the cluster might not survive that. */
  loseDisk(host: NodeHost): Effect.Effect<boolean> {
    const isAllowed = () => !host.disk.isCorrupt && this.#mayLose(host)
    return Effect.gen({ self: this }, function*() {
      if (!isAllowed()) return false
      yield* host.crash()
      yield* this.#startLater(host)
      if (!host.isDown || !isAllowed()) return false
      const isLost = this.#rng.chance(0.5)
      this.#stats[isLost ? "lostDisks" : "corruptDisks"] += 1
      this.#recorder.note("wipe", `${host.id} ${isLost ? "loses its disk" : "has a corrupt disk"}`, host.at)
      if (isLost) host.replaceDisk()
      else host.disk.corrupt()
      return true
    })
  }

  /** Restarts a node, first replacing its disk if only that can fix the failure. */
  #tryAgain(host: NodeHost): Effect.Effect<void> {
    return Effect.suspend(() => {
      const needsEmptyDisk = host.disk.isCorrupt || outside.test(host.lastError)
      if (needsEmptyDisk && host.isDown && this.#isBootstrapped && mayLose(this.#world, host)) host.replaceDisk()
      const failsAgain = host.lastError !== "" && !host.lastError.includes(diskFailure)
      return Effect.delay(this.#startLater(host), failsAgain ? backoffMillis : 0)
    })
  }

  #startLater(host: NodeHost): Effect.Effect<void> {
    const millis = this.isOver ? 10 : this.#rng.between(1, this.#scenario.restartMillisMax)
    return this.background(Effect.delay(this.start(host), millis))
  }
}

/** Matches the errors of a node that is no longer a member, or has rejoined too often. */
const outside = /was removed from its cluster|is not a member of the cluster|so replace its disk/

const diskFailure = "has failed"

/** Limits the restarts of a node that cannot start, because they take most of a run's real time. */
const backoffMillis = 300

const impossible = /has the data of cluster|has a stale data directory/

/** Nodes that join the cluster later, in runs with an operator. More than seven nodes take too long to simulate. */
const sparesOf = ({ changeMillis, scope, spares, voters }: NodeScenario): number =>
  scope === "lasting" ? spares : changeMillis === 0 ? 0 : Math.min(spares, 7 - voters)

/** The longest time that a removal request may wait in the inbox of a paused leader. */
const removalMillisMax = 3000
