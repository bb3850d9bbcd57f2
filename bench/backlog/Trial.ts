/**
 * Runs one scenario on a new cluster: the clients connect, the capacity and the normal latency are measured, the
 * backlog arises, and the cluster is observed until it has recovered.
 */
import { Console, Effect, Fiber } from "effect"
import { distribution } from "../../test/support/Distribution.ts"
import type { Command } from "../../test/support/Process.ts"
import { termOf } from "../standing/Systems.ts"
import * as Bystanders from "./Bystanders.ts"
import * as Generator from "./Generator.ts"
import { defaultTtlMs, goodputDuring, type Scenario, waitFor } from "./Scenarios.ts"
import type { Member, Port, System } from "./Systems.ts"
import * as Timeline from "./Timeline.ts"
import { type Fault, type Figures, recoverySeconds, unexcusedLatencies, unexcusedProbes } from "./Verdict.ts"

export interface Options {
  /** Replaces the measurement of the capacity. */
  readonly capacity: number | undefined
  readonly percent: number
  readonly trace: boolean
}

interface Programs {
  readonly service: Command
  readonly port: Port
  readonly bystanders: Command
}

const closedLoop = { workers: 256, roundMs: 2_500, flatRounds: 3 }

/** A fault includes the calls in flight when it starts, and the election and the reconnections after it. */
const faultMargins = { beforeMs: 1_000, afterMs: 3_000 }

/**
 * Runs a closed loop until its rate has stopped rising for several rounds, because cold nodes and connecting clients
 * would understate the capacity. With a known capacity, it only warms the nodes up.
 */
const measureCapacity = Effect.fnUntraced(function*(service: Generator.Generator, { call }: Scenario, known?: number) {
  const { flatRounds, roundMs, workers } = closedLoop
  const runRound = Effect.andThen(
    service.send({ ...call, count: workers, holdMs: 0, repeatMs: roundMs }),
    waitFor(() => service.backlog() === 0, 10 * roundMs)
  )
  for (let flat = 0, best = 0;;) {
    const rate = yield* goodputDuring(service, runRound)
    if (rate === 0) return yield* Effect.die(new Error(`no call succeeded: ${service.totals.failures[0] ?? "timeout"}`))
    flat = rate < 1.1 * best ? flat + 1 : 0
    const isWarm = rate >= 0.8 * (known ?? Infinity) || flat === flatRounds
    best = Math.max(best, rate)
    if (isWarm) return known ?? best
  }
})

/** Separates the time and the elections of a scenario's fault from the rest of the trial. */
const trackFault = Effect.fnUntraced(function*({ members }: System) {
  const term = termOf(members)
  const firstTerm = yield* term
  let fault: Fault & { readonly elections: Effect.Effect<number> } = { from: 0, to: 0, elections: Effect.succeed(0) }
  return {
    fault: Effect.fnUntraced(function*(inject: Effect.Effect<void>, killed?: Member) {
      const [before, from] = [yield* term, Date.now() - faultMargins.beforeMs]
      yield* inject
      const after = yield* Effect.forkScoped(Effect.delay(term, faultMargins.afterMs))
      const elections = Effect.map(Fiber.join(after), (latest) => latest - before)
      fault = { from, to: Date.now() + faultMargins.afterMs, killedPid: killed?.pid, elections }
    }),
    injected: (): Fault => fault,
    otherElections: Effect.suspend(() =>
      Effect.zipWith(fault.elections, term, (expected, latest) => latest - firstTerm - expected)
    )
  }
})

export const run = Effect.fnUntraced(
  function*(system: System, programs: Programs, scenario: Scenario, options: Options) {
    const [{ addresses, disk, key, members }, { clients, recoveryMs, ttlMs }] = [system, scenario]
    const trace = (text: string) => options.trace ? Console.error(`  ${text}`) : Effect.void
    const startService = (prefix: string) =>
      Generator.start(programs.service, { addresses: addresses(programs.port), clients, prefix, ttlMs }, key)
    const plan = { ...Bystanders.plan, addresses: addresses("http"), ttlMs: defaultTtlMs }
    const bystanders = yield* Generator.start(programs.bystanders, plan, key)
    const [queue, service] = yield* Effect.all(
      [Bystanders.enqueue(system, bystanders), startService("bench/service")],
      { concurrency: 2 }
    )
    const samples = yield* Timeline.record(system, service, bystanders, options.trace)
    const capacity = yield* measureCapacity(service, scenario, options.capacity)
    const steadyRate = scenario.steadyShare * capacity
    const steadyLoad = yield* Effect.forkScoped(Generator.openLoop(service, steadyRate))
    yield* Effect.sleep("2 seconds")
    const baseline = { perSecond: steadyRate, p99Ms: samples.at(-1)!.p99Ms }
    const leader = members[yield* system.leader]!
    const { fault, injected, otherElections } = yield* trackFault(system)
    const observations = yield* Bystanders.observe(system, bystanders, queue)

    yield* trace(`The load starts: capacity ${capacity.toFixed(0)}/s, leader node${members.indexOf(leader) + 1}`)
    const [startedAt, scale] = [Date.now(), options.percent / 100]
    const stage = { members, leader, disk, service, startService, capacity, steadyRate, scale, fault }
    const goodput = yield* scenario.run(stage)
    const endedAt = Date.now()
    yield* trace("The time for recovery starts")
    // Every lease from before the load must have been renewed or have expired.
    const observedUntil = Math.max(startedAt + defaultTtlMs, endedAt + scenario.lingerMs)
    const recovery = () => recoverySeconds(samples, baseline, endedAt)
    yield* waitFor(() => Date.now() >= observedUntil && (steadyRate === 0 || recovery() !== null), recoveryMs)
    const recovered = recovery()
    yield* Fiber.interrupt(steadyLoad)

    const elections = yield* otherElections
    const { acquires, failedProbes, placesLost } = yield* observations
    // A call that never returns would hide among those of the steady load.
    if (recovered !== null) yield* service.finish
    const [ofService, ofBystanders] = [service.totals, bystanders.totals]
    const figures: Figures = {
      capacity,
      shareOfCapacity: goodput === null ? null : goodput / capacity,
      recoverySeconds: service.unfinished() === 0 ? recovered : null,
      failed: ofService.failures.length,
      lost: ofService.losses.length,
      bystandersLost: ofBystanders.losses.length,
      bystandersFailed: ofBystanders.failures.length + bystanders.unfinished(),
      placesLost,
      bystanderP99Ms: distribution(unexcusedLatencies(acquires, injected())).p99,
      livenessFailures: unexcusedProbes(failedProbes, injected()),
      elections
    }
    const errors = {
      service: ofService.failures.concat(ofService.losses),
      bystanders: ofBystanders.failures.concat(ofBystanders.losses)
    }
    return { figures, errors }
  }
)
