/** Runs windows with an endless backlog against a model of a cluster: one FIFO server, and a fixed delay. */
import { assert, it } from "@effect/vitest"
import { defaultWindowSize, Window } from "../../../src/node/admission/Window.ts"
import type { Pending } from "../../../src/node/requests/PendingRequests.ts"

const periods = 3
const periodMillis = 10_000

const backlog = { size: 100_000, resendingFlows: 1 }

/** The event loop is never idle. */
const windowOf = (now: () => number, health = { isCpuSaturated: false }, leaderTracker = { changedAt: 0 }) =>
  new Window({ size: defaultWindowSize, backlog, busyMillis: now, health, leaderTracker, now })

const pendingOf = (_tag: string) => ({ operation: { command: { _tag } } }) as Pending

/**
 * Returns the share of the capacity that is used, and the longest latency, in the last period. The event loop is busy
 * while the server works, unless `utilization` is given.
 */
const simulate = (nodes: number, perMilli: number, commitMillisAt: (now: number) => number, utilization?: number) => {
  let [now, busyUntil, done, latencyMax, busyMillis] = [0, 0, 0, 0, 0]
  const health = { isCpuSaturated: false }
  const windows = Array.from({ length: nodes }, () => windowOf(() => now, health))
  const due = new Map<number, Array<readonly [Window, Pending]>>()
  for (; now < periods * periodMillis; now++) {
    if (now === (periods - 1) * periodMillis) [done, latencyMax] = [0, 0]
    for (const [window, pending] of due.get(now) ?? []) window.leave(pending, true)
    done += due.get(now)?.length ?? 0
    due.delete(now)
    for (const window of windows) {
      while (window.hasCapacity) {
        const pending = pendingOf("Acquire")
        window.enter(pending)
        busyUntil = Math.max(busyUntil, now) + 1 / perMilli
        const at = Math.ceil(busyUntil + commitMillisAt(now))
        latencyMax = Math.max(latencyMax, at - now)
        due.set(at, due.get(at) ?? []).get(at)!.push([window, pending])
      }
    }
    busyMillis += utilization ?? Math.min(1, busyUntil - now)
    if (now % 250 === 249) [health.isCpuSaturated, busyMillis] = [busyMillis >= 0.9 * 250, 0]
  }
  return { utilization: done / periodMillis / perMilli, latencyMax, limit: windows[0]!.limit }
}

it.each(
  [
    ["a slow machine", 3, 5, () => 2, 300],
    ["a fast machine", 1, 60, () => 10, 100],
    ["commits of 200 ms", 1, 20, () => 200, 900],
    ["commits of 200 ms, and three loaded nodes", 3, 10, () => 200, 900],
    ["a disk that becomes slow", 1, 10, (now: number) => now < 15_000 ? 2 : 200, 900],
    // Under constant saturation, no round shows the new lowest latency, so the window keeps up to 200 + 30 ms of work.
    ["a disk that becomes fast", 1, 10, (now: number) => now < 15_000 ? 200 : 2, 240]
  ] as const
)("with %s, the window keeps the cluster busy and the latency low", (_, nodes, rate, commit, millisMax) => {
  const { latencyMax, utilization } = simulate(nodes, rate, commit)
  assert.isAbove(utilization, 0.7)
  assert.isBelow(latencyMax, millisMax)
})

it("if commits become slow because the event loop is flooded, the window does not grow", () => {
  assert.isAtMost(simulate(1, 5, (now) => now < 15_000 ? 2 : 500, 1).limit, defaultWindowSize.initial)
})

it("if the event loop is flooded from the first request, the window stays small", () => {
  assert.isAtMost(simulate(1, 5, () => 500, 1).limit, defaultWindowSize.initial)
})

it("if commits become slow while the event loop is mostly busy, the window grows", () => {
  assert.isAbove(simulate(1, 5, (now) => now < 15_000 ? 2 : 200, 0.8).utilization, 0.9)
})

it.each([[1, 500], [3, 1_200]])(
  "with a saturated disk and %d loaded nodes, the latency stays under %d ms",
  (nodes, max) => {
    const { latencyMax, utilization } = simulate(nodes, 2, () => 2, 0.1)
    assert.isAbove(utilization, 0.9)
    assert.isBelow(latencyMax, max)
  }
)

it("a request that leaves twice is a defect", () => {
  const [window, acquire] = [windowOf(() => 0), pendingOf("Acquire")]
  window.enter(acquire)
  window.leave(acquire, true)
  assert.throws(() => window.leave(acquire, true), "once")
})

it("an open occupies four slots until it leaves the window", () => {
  const [window, open] = [windowOf(() => 0), pendingOf("OpenSession")]
  window.enter(open)
  assert.strictEqual(window.inProgress, 4)
  window.leave(open, true)
  assert.strictEqual(window.inProgress, 0)
})

it("four renewals occupy one slot", () => {
  const window = windowOf(() => 0)
  for (let count = 0; count < 8; count++) window.enter(pendingOf("RenewSession"))
  assert.strictEqual(window.inProgress, 2)
})

it.each([[0, 1_024], [1, 128]])(
  "after saturation, a round with a utilization of %d raises the limit to %d",
  (busy, limit) => {
    let now = 0
    const [health, queue] = [{ isCpuSaturated: true }, { resendingFlows: 0, size: 200 }]
    const size = { ...defaultWindowSize, initial: 1_024 }
    const deps = {
      backlog: queue,
      busyMillis: () => busy * now,
      health,
      leaderTracker: { changedAt: 0 },
      now: () => now
    }
    const window = new Window({ ...deps, size })
    const runRound = () => {
      const pending = pendingOf("Acquire")
      window.enter(pending)
      now += 100
      window.leave(pending, true)
    }
    for (let round = 0; round < 20; round++) runRound()
    health.isCpuSaturated = false
    runRound()
    assert.strictEqual(window.limit, limit)
  }
)

/** A window whose rounds each have `count` requests, which all take the given time. */
const roundsOf = () => {
  let now = 0
  const [health, leaderTracker] = [{ isCpuSaturated: false }, { changedAt: 0 }]
  const window = windowOf(() => now, health, leaderTracker)
  const run = (latencyMillis: number, count = 1) => {
    const requests = Array.from({ length: count }, () => pendingOf("Acquire"))
    for (const pending of requests) window.enter(pending)
    now += latencyMillis
    for (const pending of requests) window.leave(pending, true)
    now += Math.max(0, 100 - latencyMillis)
  }
  return { health, run, window, electIn: (millis: number) => void (leaderTracker.changedAt = now + millis) }
}

it.each([[false, 2_560], [true, 256]])(
  "a slow first round with an election (%s) leaves a limit of %i",
  (elects, limit) => {
    const { electIn, run, window } = roundsOf()
    if (elects) electIn(300)
    run(400)
    run(2)
    assert.strictEqual(window.limit, limit)
  }
)

it.each([[false, 96], [true, 250]])(
  "with slower commits and a new leader (%s), the CPU limit falls to %i",
  (elects, limit) => {
    const { electIn, health, run, window } = roundsOf()
    for (let round = 0; round < 2; round++) run(2)
    if (elects) electIn(0)
    health.isCpuSaturated = true
    for (let round = 0; round < 20; round++) run(120, 200)
    assert.closeTo(window.limit, limit, 1)
  }
)

it("after saturation, the demand that builds up during one slow commit raises the limit", () => {
  let now = 0
  const health = { isCpuSaturated: false }
  const idle = { backlog: { size: 0, resendingFlows: 0 }, busyMillis: () => 0, leaderTracker: { changedAt: 0 } }
  const window = new Window({ ...idle, size: defaultWindowSize, health, now: () => now })
  const run = (millis: number, count: number, queued = 0) => {
    const requests = Array.from({ length: count }, () => pendingOf("Acquire"))
    for (const pending of requests) window.enter(pending)
    idle.backlog.size = queued
    now += millis
    for (const pending of requests) window.leave(pending, true)
  }
  for (let round = 0; round < 2; round++) run(100, 1_000)
  health.isCpuSaturated = true
  for (let round = 0; round < 20; round++) run(100, 1)
  assert.strictEqual(window.limit, defaultWindowSize.min)
  health.isCpuSaturated = false
  run(200, 96, 405)
  run(200, 1)
  assert.strictEqual(window.limit, 2_000)
})
