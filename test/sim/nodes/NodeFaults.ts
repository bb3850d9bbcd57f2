/**
 * Injects the scenario's faults into complete nodes, and counts those that take effect.
 */
import { Effect } from "effect"
import { pickAt, sideOf } from "../../../src/sim/FaultSchedule.ts"
import { isOnDisk } from "../../../src/sim/World.ts"
import type { ExportedDisk } from "./BackupChecker.ts"
import type { FaultContext } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"
import { type NodeFault, slowCauses } from "./NodeScenario.ts"
import { corrupt, corruptAll, diverge } from "./RepairFaults.ts"
import { checkAdaptation, checkGrantsContinue, raises, slowFaults, sustain } from "./SlowFaults.ts"

type Hosts = ReadonlyArray<NodeHost>

/** An injected fault, which returns whether it took effect. */
type Injection = Effect.Effect<boolean>

export class NodeFaults {
  readonly exported: Array<ExportedDisk> = []
  readonly #context: FaultContext
  /** The nodes that may be faulty. A minority is selected at the first fault. */
  #targets: Hosts | undefined

  constructor(context: FaultContext) {
    this.#context = context
    for (const host of context.cluster.hosts) {
      host.disk.beginsSnapshot = Effect.suspend(() => this.#beginsSnapshot(host))
    }
  }

  /** Injects a fault, which lasts at most until the end of the fault phase. Completes when it is over. */
  inject({ kind, ...fault }: NodeFault): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { cluster, now, recorder, scenario, stats } = this.#context
      const targets = this.#targets ??= this.#selectTargets()
      const host = kind.endsWith("-leader") ? cluster.leader : pickAt(targets, fault.node)
      if (host === undefined || !targets.includes(host)) return
      const millis = Math.min(fault.millis, scenario.faultyMillis - now())
      recorder.note(kind === "heal" ? "heal" : "cut", `fault: ${kind} (${host.id}, ${millis} ms)`)
      if (yield* this.#apply({ ...fault, kind, millis }, host, targets)) stats[`fault ${kind}`] += 1
    })
  }

  /**
   * May crash or partition a newly elected leader, which leaves its entries on only a few disks. The very first leader
   * then leaves a bootstrap entry that no other node has seen.
   */
  elected(host: NodeHost, isFirst: boolean): Effect.Effect<unknown> {
    const { cluster, rng, scenario: { delayMillisMax, huntsLeaders, syncMillisMax } } = this.#context
    if (!huntsLeaders || !rng.chance(isFirst ? 0.8 : 0.4)) return Effect.void
    const isolate = this.#cut([host], cluster.hosts)
    if (isFirst) return Effect.andThen(isolate, this.#after(rng.between(0, 2 * syncMillisMax), cluster.crash(host)))
    return this.#after(Math.floor(rng.next() * delayMillisMax), rng.chance(0.7) ? cluster.fail(host) : isolate)
  }

  /**
   * Partitions a node while it slowly writes its own snapshot, so that a newer snapshot from the leader arrives just as
   * it finishes, and crashes it at that moment. Returns how long the disk stalls.
   */
  #beginsSnapshot(host: NodeHost): Effect.Effect<number> {
    const { cluster, rng, scenario } = this.#context
    if (cluster.isOver || !rng.chance(scenario.installCrashRate / 2)) return Effect.succeed(0)
    const millis = rng.between(200, 3000)
    return this.#cut([host], cluster.hosts).pipe(
      Effect.andThen(this.#after(millis * 0.4, this.#reconnect(host))),
      Effect.andThen(this.#after(millis + rng.between(0, 60), cluster.crash(host))),
      Effect.as(millis)
    )
  }

  #after(millis: number, fault: Effect.Effect<unknown>): Effect.Effect<void> {
    const { cluster } = this.#context
    return cluster.background(Effect.delay(Effect.suspend(() => cluster.isOver ? Effect.void : fault), millis))
  }

  #selectTargets(): Hosts {
    const { cluster, scenario: { includesLeader, scope, voters } } = this.#context
    if (scope === "all") return cluster.hosts
    const { leader } = cluster
    if (leader === undefined) throw new Error("the healthy cluster has no leader")
    const candidates = [...includesLeader ? [leader] : [], ...cluster.peersOf(leader)]
    return candidates.slice(0, scope === "single" ? 1 : (voters - 1) / 2)
  }

  #apply(fault: NodeFault, host: NodeHost, targets: Hosts): Injection {
    const context = this.#context
    const { cluster, network, stats } = context
    const { kind, millis } = fault
    const other = pickAt(cluster.hosts, fault.other)
    const thenWait = (start: () => void) => Effect.andThen(Effect.sync(start), Effect.sleep(millis))
    switch (kind) {
      case "crash":
      case "crash-leader":
        return cluster.fail(host)
      case "crash-all":
        return onAny(targets, (one) => cluster.crash(one))
      case "restart":
        return cluster.restart(host)
      case "rolling-restart":
        return this.#rollingRestart(millis)
      case "stop":
      case "outage":
        return onAny(kind === "stop" ? [host] : cluster.hosts, (one) => this.#stop(one, millis))
      case "partition":
        return this.#cut(targets.filter(({ at }) => sideOf(cluster.hosts.length, fault)[at]), cluster.hosts)
      case "isolate-leader":
        return this.#cut([host], cluster.hosts)
      case "isolate":
        return this.#isolate(host, millis)
      case "cut-link":
        return this.#cut([host], [other])
      case "flap":
        return Effect.tap(this.#cut([host], [other]), this.#after(millis, cluster.network.repair(host.id, other.id)))
      case "cut-one-way":
        return Effect.as(cluster.network.hold(host.id, other.id), host.isLinkedTo(other))
      case "heal":
        return Effect.as(cluster.repairAll(), cluster.peersOf(host).some((peer) => !host.isLinkedTo(peer)))
      case "pause":
      case "pause-leader":
        return this.#pause(host, millis)
      case "slow-disk":
        return raises(() => host.disk.stalledWrites, thenWait(() => host.disk.stall(millis)))
      case "clock-back":
        return Effect.as(Effect.sync(() => host.clock.setBack(millis)), host.running !== undefined)
      case "wipe":
        return cluster.loseDisk(host)
      case "corrupt":
        return corrupt(context, host)
      case "corrupt-all":
        return corruptAll(context)
      case "diverge":
        return diverge(context, host)
      case "overload":
        return this.#overload(host, millis)
      case "gateway":
        return raises(() => stats.gatewayRejections, thenWait(() => network.reconfigureBalancer(millis)))
      case "export":
        return Effect.sync(() => this.#export(host))
      default:
        return this.#slowDown(kind, host, fault)
    }
  }

  #slowDown(kind: keyof typeof slowCauses, host: NodeHost, fault: NodeFault): Injection {
    const context = this.#context
    const check = context.scenario.scope === "single"
      ? checkAdaptation(context, host, slowCauses[kind], fault.millis)
      : Effect.void
    return Effect.andThen(context.cluster.background(check), slowFaults[kind](context, host, fault))
  }

  /** Restarts each node gracefully, as soon as the previous one is ready. */
  #rollingRestart(millis: number): Injection {
    return Effect.gen({ self: this }, function*() {
      const { cluster, scenario, violations } = this.#context
      if (scenario.scope === "single") yield* checkGrantsContinue(this.#context, millis)
      const restart = (host: NodeHost): Injection =>
        cluster.isOver ? Effect.succeed(false) : Effect.tap(
          cluster.restart(host),
          Effect.repeat(Effect.sleep(50), { until: () => host.isReady || cluster.isOver })
        )
      const hasRestarted = yield* onAny(cluster.hosts, restart)
      if (scenario.scope === "single" && cluster.isOver) violations.report("a rolling restart does not finish")
      return hasRestarted
    })
  }

  #stop(host: NodeHost, millis: number): Injection {
    const { cluster, now } = this.#context
    host.stoppedUntil = Math.max(host.stoppedUntil, now() + millis)
    return Effect.tap(cluster.crash(host), this.#after(millis, cluster.start(host)))
  }

  /** A pause has taken effect if a running node has sent nothing, although it had work to do. */
  #pause(host: NodeHost, millis: number): Injection {
    const { clock, running, sentMessages } = host
    clock.pause(millis)
    const wasSilent = () => running !== undefined && host.sentMessages === sentMessages
    return Effect.map(raises(() => clock.delayedTasks, Effect.sleep(millis - 1)), (hadWork) => hadWork && wasSilent())
  }

  #isolate(host: NodeHost, millis: number): Injection {
    const cut = this.#cut([host], this.#context.cluster.hosts)
    return Effect.tap(cut, Effect.andThen(sustain(this.#context, millis, () => cut, 50), this.#reconnect(host)))
  }

  /** Partitions some nodes from the rest of `all`. */
  #cut(some: Hosts, all: Hosts): Injection {
    const { cluster, rng, scenario } = this.#context
    const silent = rng.chance(scenario.halfOpenRate)
    const others = all.filter((host) => !some.includes(host))
    const cut = (a: NodeHost, b: NodeHost) =>
      Effect.as(cluster.network.partition(a.id, b.id, { silent }), a.isLinkedTo(b))
    return onAny(some, (a) => onAny(others, (b) => cut(a, b)))
  }

  #reconnect(host: NodeHost): Effect.Effect<void> {
    const { cluster } = this.#context
    return Effect.forEach(cluster.peersOf(host), ({ id }) => cluster.network.repair(host.id, id), { discard: true })
  }

  /** Keeps a node's CPU busy, and sends it bursts of large acquires. Takes effect if the cluster sheds some of them. */
  #overload(host: NodeHost, millis: number): Injection {
    const options = { owner: "", mode: "exclusive", permits: 1, waitMs: 0, lockDelayMs: 0, ttlMs: 200 } as const
    const request = { ...options, label: "overload", value: "v".repeat(1_000) }
    let [sent, shed] = [0, 0]
    const count = ({ _tag }: { readonly _tag: string }) => void (shed += Number(_tag === "Overloaded"))
    const burst = () => {
      const { running } = host
      host.cpuMillis += burstMillis
      for (let left = burstRequests; left > 0; left--) {
        running?.fork(
          Effect.match(running.locks.acquire(`overload/${sent++}`, request), { onSuccess: () => {}, onFailure: count })
        )
      }
    }
    return raises(() => shed, sustain(this.#context, millis, burst, burstMillis))
  }

  /** Keeps an image of the disk for `BackupChecker.ts`. An export refuses a disk that is empty, corrupt or diverged. */
  #export({ disk }: NodeHost): boolean {
    const { comparisons, world } = this.#context
    const committedIndex = world.committed.findLast((entry) => isOnDisk(world, disk, entry))?.index
    if (committedIndex === undefined || disk.isCorrupt || disk.isRotten || comparisons.diverging !== null) return false
    this.exported.push({ ...disk.image, committedIndex })
    return true
  }
}

const [burstRequests, burstMillis] = [20, 150]

const onAny = (hosts: Hosts, inject: (host: NodeHost) => Injection): Injection =>
  Effect.map(Effect.forEach(hosts, inject), (results) => results.includes(true))
