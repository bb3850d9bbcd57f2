/**
 * The scenarios of the benchmark: how the backlog arises, which targets apply, and which clients run by default.
 */
import { Effect, Number as Num, Record, type Scope } from "effect"
import type { SlowDisk } from "../../test/support/SlowDisk.ts"
import { type ClientName, clients } from "./Clients.ts"
import { type Batch, type Generator, openLoop } from "./Generator.ts"
import type { Member, Setup } from "./Systems.ts"
import { type Targets, targets } from "./Verdict.ts"

export interface Stage {
  readonly members: ReadonlyArray<Member>
  readonly leader: Member
  readonly disk: SlowDisk | undefined
  readonly service: Generator
  /** Starts another process like the service. */
  readonly startService: (prefix: string) => Effect.Effect<Generator, never, Scope.Scope>
  readonly capacity: number
  /** The calls per second that the service makes throughout. */
  readonly steadyRate: number
  /** The factor for the size of a burst and the duration of an overload. */
  readonly scale: number
  /** Injects a fault, during which elections and slow responses are expected. */
  readonly fault: (inject: Effect.Effect<void>, killed?: Member) => Effect.Effect<void, never, Scope.Scope>
}

export interface Scenario {
  readonly clientNames: ReadonlyArray<ClientName>
  readonly targets: Targets
  readonly clients: number
  readonly ttlMs: number
  /** The kind of call with which the capacity is measured. The default takes one free lock. */
  readonly call: Partial<Batch>
  /** The steady load, as a fraction of the capacity. Without one, recovery is not measured. */
  readonly steadyShare: number
  readonly setup: Setup
  /** The minimum time for which the cluster is observed after `run`. */
  readonly lingerMs: number
  /** The time after `run` within which latency must be normal. */
  readonly recoveryMs: number
  /** Ends when the time for recovery starts. Returns the successful calls per second, if they have a target. */
  readonly run: (stage: Stage) => Effect.Effect<number | null, never, Scope.Scope>
}

export const defaultTtlMs = 15_000
const burstCalls = 20_000
const deadlineMs = 5_000

/** Waits until the condition holds, or for this long. */
export const waitFor = (condition: () => boolean, millisMax: number): Effect.Effect<void> =>
  Effect.sleep(50).pipe(Effect.repeat({ until: condition }), Effect.timeoutOption(millisMax), Effect.asVoid)

/** The successful calls per second while an effect runs. */
export const goodputDuring = Effect.fnUntraced(function*({ totals }: Generator, effect: Effect.Effect<unknown>) {
  const [before, startedAt] = [totals.succeeded, performance.now()]
  yield* effect
  return 1_000 * (totals.succeeded - before) / (performance.now() - startedAt)
})

const signal = (members: ReadonlyArray<Member>, name: NodeJS.Signals) =>
  Effect.sync(() => members.forEach(({ pid }) => process.kill(pid, name)))

const burstOf = (calls: number, call: Partial<Batch> = {}) => ({ capacity, scale, service, steadyRate }: Stage) => {
  const count = Math.ceil(calls * scale)
  // A released package has no target for its goodput, but needs a limit too: a tenth of the capacity.
  const drained = waitFor(() => service.backlog() <= steadyRate / 2, 5_000 + 10_000 * count / capacity)
  return goodputDuring(service, Effect.andThen(service.send({ ...call, count }), drained))
}

/** Waits until at most a quarter of a burst can have been served. */
const partOfBurst = ({ capacity, scale }: Stage) => Effect.sleep(250 * burstCalls * scale / capacity)

const killLeader = Effect.fnUntraced(function*(stage: Stage) {
  const { fault, leader, service, steadyRate } = stage
  const inject = Effect.suspend(() =>
    service.backlog() > steadyRate / 2
      ? signal([leader], "SIGKILL")
      : Effect.die(new Error("the burst drained before the leader was killed"))
  )
  const kill = Effect.andThen(partOfBurst(stage), fault(inject, leader))
  const [goodput] = yield* Effect.all([burstOf(burstCalls)(stage), kill], { concurrency: 2 })
  return goodput
})

const killProgram = Effect.fnUntraced(function*(stage: Stage) {
  const { kill, send } = yield* stage.startService("bench/killed")
  yield* send({ count: Math.ceil(burstCalls * stage.scale) })
  yield* Effect.andThen(partOfBurst(stage), kill)
  return null
})

const pause = ({ fault, members }: Stage) =>
  Effect.as(fault(Effect.andThen(signal(members, "SIGSTOP"), Effect.delay(signal(members, "SIGCONT"), 5_000))), null)

/** With more waiting calls, the generator saturates its own core, and no longer keeps the nodes busy. */
const waitingCallsMax = 100_000

const overload = ({ capacity, scale, service, steadyRate }: Stage) => {
  const perSecond = Num.clamp(1_000 * waitingCallsMax / deadlineMs, { minimum: 1.5 * capacity, maximum: 3 * capacity })
  const load = openLoop(service, perSecond - steadyRate, { deadlineMs })
  return goodputDuring(service, Effect.timeoutOption(load, 60_000 * scale))
}

/**
 * Syncs take 100 ms, except for 0.2 s in every 3 s, and the calls have deadlines of 2 s. The load is 20% of the
 * capacity with a fast disk. Slow syncs need more sessions, so twice that load exceeds the CPU of any release.
 */
const unevenDisk = ({ capacity, disk, scale, service, steadyRate }: Stage) => {
  const period = Effect.all([disk!.delay({ sync: 100 }), Effect.sleep(2_800), disk!.heal, Effect.sleep(200)])
  return openLoop(service, 0.2 * capacity - steadyRate, { deadlineMs: 2_000 }).pipe(
    Effect.raceFirst(Effect.forever(period)),
    Effect.timeoutOption(30_000 * scale),
    Effect.andThen(disk!.heal),
    Effect.as(null)
  )
}

/** Adds holders at this share of the capacity, until ten seconds after the first rejection or loss. */
const addHolders = (share: number) => ({ capacity, scale, service }: Stage) => {
  const { failures, losses } = service.totals
  // An earlier failure would pass for a rejection.
  if (failures.length > 0) return Effect.die(new Error(`a call failed before the load: ${failures[0]}`))
  return waitFor(() => failures.length + losses.length > 0, 90_000 * scale).pipe(
    Effect.andThen(Effect.sleep("10 seconds")),
    Effect.raceFirst(openLoop(service, share * capacity, { deadlineMs, keeps: true })),
    Effect.as(null)
  )
}

const burst: Scenario = {
  clientNames: ["go", "typescript"],
  targets: targets.burst,
  clients: 50,
  ttlMs: defaultTtlMs,
  call: {},
  steadyShare: 0.05,
  setup: "default",
  lingerMs: 0,
  recoveryMs: 25_000,
  run: burstOf(burstCalls)
}

const inGo: Scenario = { ...burst, clientNames: ["go"] }
const besideEtcd: Scenario = { ...burst, clientNames: [...burst.clientNames, "etcd"] }

/** The Go client has a session for each lock, which it renews once per second at this TTL. */
const holders: Scenario = { ...inGo, ttlMs: 3_000, steadyShare: 0 }

const withCalls = (call: Partial<Batch>, clientNames = burst.clientNames): Scenario => ({
  ...burst,
  clientNames,
  call,
  run: burstOf(burstCalls, call)
})

export const scenarios = {
  "burst": { ...burst, clientNames: Record.keys(clients) },
  "large-burst": { ...burst, run: burstOf(10 * burstCalls) },
  "one-client": { ...inGo, clients: 1 },
  "many-clients": { ...inGo, clients: 500 },
  "tls": { ...inGo, setup: "secure" },
  // Only the goodput above the steady load drains the backlog, so 25 s require 65% of the capacity.
  "pause": { ...besideEtcd, targets: targets.pause, steadyShare: 0.5, run: pause },
  "overload": { ...besideEtcd, targets: targets.overload, run: overload },
  "contended": withCalls({ locks: 10, holdMs: 0 }),
  "pairs": withCalls({ pairs: true }, ["go", "typescript", "java"]),
  "uneven-disk": { ...burst, targets: targets.belowCapacity, setup: "slow-disk", run: unevenDisk },
  "killed-leader": { ...burst, run: killLeader },
  // The sessions of the killed program expire together.
  "killed-program": { ...burst, targets: targets.abandonedBurst, lingerMs: defaultTtlMs + 3_000, run: killProgram },
  "renewals": { ...holders, targets: targets.renewals, run: addHolders(1 / 8) },
  "renewals-overshoot": { ...holders, targets: targets.overshoot, run: addHolders(1 / 4) }
} satisfies Record<string, Scenario>
