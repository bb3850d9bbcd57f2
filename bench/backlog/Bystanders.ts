/**
 * The users that have no part in the load: clients in another process that hold locks, wait in a queue and take a free
 * lock each second, and a liveness probe for each node.
 */
import { Effect, Fiber, Schedule } from "effect"
import { until } from "../../test/support/Until.ts"
import type { Generator } from "./Generator.ts"
import type { Member, System } from "./Systems.ts"
import { type Attempt, type FailedProbe, placesLost } from "./Verdict.ts"

export const plan = { clients: 30, prefix: "bench/bystanders" }

const waiters = 10
const livenessTimeout = "3 seconds"

/** Queues a holder and its waiters in a known order. Returns the `sentAt` of each, which identifies its grant. */
export const enqueue = Effect.fnUntraced(function*(system: System, { send }: Generator) {
  const queue: Array<number> = []
  const contenders = system.contenders(`${plan.prefix}/contended/0`)
  while (queue.length <= waiters) {
    yield* Effect.sleep(2)
    const sentAt = Date.now()
    queue.push(sentAt)
    yield* send({ sentAt, locks: 1, keeps: true })
    yield* Effect.orDie(until("a waiter is queued", Effect.map(contenders, (count) => count === queue.length || null)))
  }
  return queue
})

/** Starts the probes. The returned effect stops them, lets the queue advance, and returns the observations. */
export const observe = Effect.fnUntraced(function*(system: System, generator: Generator, queue: ReadonlyArray<number>) {
  const [acquiresAt, failedProbes]: [Array<number>, Array<FailedProbe>] = [[], []]
  const acquire = Effect.suspend(() => {
    const sentAt = Date.now()
    acquiresAt.push(sentAt)
    return generator.send({ sentAt })
  })
  const probe = Effect.fnUntraced(function*({ liveness, pid }: Member) {
    const sentAt = Date.now()
    const reply = yield* liveness.pipe(Effect.timeout(livenessTimeout), Effect.orElseSucceed(() => null))
    if (reply?.status !== 200) failedProbes.push({ sentAt, pid })
  })
  const fibers = yield* Effect.forEach(
    [acquire, ...system.members.map(probe)],
    (step) => Effect.forkScoped(Effect.repeat(step, Schedule.spaced("1 second")))
  )
  return Effect.gen(function*() {
    yield* Fiber.interruptAll(fibers)
    yield* generator.finish
    const latencies = new Map(generator.totals.grants)
    return {
      placesLost: placesLost(queue, [...latencies.keys()]),
      acquires: acquiresAt.map((sentAt): Attempt => ({ sentAt, millis: latencies.get(sentAt) ?? Infinity })),
      failedProbes
    }
  })
})
