/** Runs windows with an endless backlog against a model of a cluster: one FIFO server, and a fixed delay. */
import { assert, it } from "@effect/vitest"
import { defaultWindowSize, periodMillis, Window } from "../../../src/node/admission/Window.ts"
import type { Pending } from "../../../src/node/requests/PendingRequests.ts"

const periods = 6

const windowOf = (now: () => number, busyMillis: () => number, leaderLagMillis = 0) =>
  new Window({
    size: defaultWindowSize,
    busyMillis,
    health: { leaderLagMillis },
    now,
    replicatedTime: now,
    hasBacklog: () => true
  })

const pendingOf = (_tag: string) => ({ operation: { command: { _tag } } }) as Pending

/**
 * Returns the share of the capacity that is used, and the longest latency, in the last period. The event loop is busy
 * while the server works, and at least for the fraction `otherLoad` of the time.
 */
const simulate = (nodes: number, perMilli: number, commitMillisAt: (now: number) => number, otherLoad = 0) => {
  let [now, busyUntil, done, latencyMax, busyMillis] = [0, 0, 0, 0, 0]
  const windows = Array.from({ length: nodes }, () => windowOf(() => now, () => busyMillis))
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
    busyMillis += Math.max(otherLoad, Math.min(1, busyUntil - now))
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
    ["a disk that becomes fast", 1, 10, (now: number) => now < 15_000 ? 200 : 2, 100]
  ] as const
)("with %s, the window keeps the cluster busy and the latency low", (_, nodes, rate, commit, millisMax) => {
  const { latencyMax, utilization } = simulate(nodes, rate, commit)
  assert.isAbove(utilization, 0.9)
  assert.isBelow(latencyMax, millisMax)
})

it("if commits become slow because the event loop is flooded, the window does not grow", () => {
  assert.isAtMost(simulate(1, 5, (now) => now < 15_000 ? 2 : 500, 1).limit, defaultWindowSize.initial)
})

it("if the event loop is flooded from the first request, the window does not grow", () => {
  assert.isAtMost(simulate(1, 5, () => 500, 1).limit, defaultWindowSize.initial)
})

it("if commits are slow and the event loop is mostly busy from the first request, the window grows", () => {
  assert.isAbove(simulate(1, 5, () => 200, 0.8).utilization, 0.9)
})

it("if commits become slow while the event loop is mostly busy, the window still grows", () => {
  assert.isAbove(simulate(1, 5, (now) => now < 15_000 ? 2 : 200, 0.8).utilization, 0.9)
})

/** Returns the limit after 1,000 requests have taken 500 ms in an idle node whose first request took 1 ms. */
const limitAfterSlowCommit = (first: string, others: string, leaderLagMillis: number): number => {
  let now = 0
  const window = windowOf(() => now, () => 0, leaderLagMillis)
  const commit = (tags: ReadonlyArray<string>, millis: number) => {
    const requests = tags.map(pendingOf)
    for (const pending of requests) window.enter(pending)
    now += millis
    for (const pending of requests) window.leave(pending, true)
  }
  commit([first], 1)
  now = periodMillis
  for (let round = 0; round < 4; round++) commit([first, ...Array<string>(999).fill(others)], 500)
  return window.limit
}

it("a follower's window grows with slow commits, except for the time that the leader's lag explains", () => {
  assert.deepStrictEqual([0, 25, 200].map((lag) => limitAfterSlowCommit("Acquire", "Acquire", lag)), [
    2_096,
    1_696,
    96
  ])
})

it("a slow renewal keeps the initial slack only if no other request has ended its batch", () => {
  const limits = ["RenewSession", "Acquire"].map((others) => limitAfterSlowCommit("RenewSession", others, 200))
  assert.deepStrictEqual(limits, [256, 96])
})

it("an open occupies four slots until it leaves the window", () => {
  const [window, open] = [windowOf(() => 0, () => 0), pendingOf("OpenSession")]
  window.enter(open)
  assert.strictEqual(window.inProgress, 4)
  window.leave(open, true)
  assert.strictEqual(window.inProgress, 0)
})
