/** The rules of the acquire window, one at a time. Each test's steps are also a transcript for the other languages. */
import { assert, expect, it } from "vitest"
import { constants, type Report } from "../../../src/client/window/AcquireWindow.ts"
import { type Event, Recorder, transcriptPath } from "./Recorder.ts"

const { limitMillisMin, overdueFactor, overloadMillis, overtakesMax } = constants
const { pingIntervalMillis, sizeHealthy, sizeInitial, sizeMin } = constants

const range = (from: number, count: number) => Array.from({ length: count }, (_, index) => from + index)

/** A driver that sends each started acquire at once, unless `hasSessions` is false. Acquires are numbered from 0. */
class Driver extends Recorder {
  now = 0
  hasSessions = true
  isAvailable = true
  readonly acquires = { start: [] as Array<number>, fail: [] as Array<number>, abort: [] as Array<number> }
  readonly pings: Array<number> = []
  readonly reports: Array<readonly [number, Report]> = []
  #nextId = 0
  #isPinging = false

  get started(): ReadonlyArray<number> {
    return this.acquires.start
  }

  report(...events: ReadonlyArray<Event>): void {
    for (const event of events) this.#perform(event)
    if (this.window.dueAt <= this.now) this.#perform({ type: "tick", isAvailable: this.isAvailable })
  }

  enter(count: number, limitMillis = Infinity, locksHeld = 0): ReadonlyArray<number> {
    const ids = range(this.#nextId, count)
    this.#nextId += count
    this.report(...ids.map((id) => ({ type: "enter" as const, id, limitMillis, locksHeld })))
    return ids
  }

  leave(ids: ReadonlyArray<number>, isOverloaded = false): void {
    this.report(...ids.map((id) => ({ type: "leave" as const, id, isOverloaded })))
  }

  pong(queued: number): void {
    assert.isTrue(this.#isPinging)
    this.#isPinging = false
    this.report({ type: "pong", queued })
  }

  /** Advances the clock. If `queued` is given, the node responds to each ping after a millisecond. */
  runUntil(end: number, queued?: number): void {
    while (this.now < end) {
      const responds = this.#isPinging && queued !== undefined
      this.now = responds ? this.now + 1 : Math.min(end, this.window.dueAt)
      if (responds) this.pong(queued)
      else this.report()
    }
  }

  #perform(event: Event): void {
    for (const action of this.step(this.now, event)) {
      if (action.type === "ping") {
        this.#isPinging = true
        this.pings.push(this.now)
        if (action.report !== undefined) this.reports.push([this.now, action.report])
        continue
      }
      this.acquires[action.type].push(action.acquire)
      if (action.type === "start" && this.hasSessions) this.step(this.now, { type: "sent", id: action.acquire })
    }
  }
}

it("a burst that fits in the window needs no ping and no timer", async () => {
  const driver = new Driver()
  driver.leave(driver.enter(sizeInitial))
  driver.enter(sizeInitial)
  expect([driver.started.length, driver.pings, driver.window.dueAt]).toEqual([2 * sizeInitial, [], Infinity])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("small-burst"))
})

it("a first burst of 100 starts after one pong, and a later one at once", async () => {
  const driver = new Driver()
  const first = driver.enter(100)
  expect(driver.started).toHaveLength(sizeInitial)
  driver.runUntil(100)
  driver.pong(0)
  expect(driver.started).toEqual(first)
  driver.leave(first)
  driver.runUntil(60_000)
  driver.enter(100)
  expect([driver.started.length, driver.pings, driver.reports]).toEqual([200, [0], []])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("first-burst"))
})

it("while its acquires wait for sessions, the window grows only to the healthy size", async () => {
  const driver = new Driver()
  driver.hasSessions = false
  driver.enter(sizeHealthy + 20)
  driver.runUntil(pingIntervalMillis + 1, 0)
  expect([driver.started.length, driver.pings]).toEqual([sizeHealthy, [0, pingIntervalMillis]])
  driver.report(...range(0, sizeHealthy / 2).map((id) => ({ type: "sent" as const, id })))
  driver.pong(0)
  expect(driver.window.size).toBe(2 * sizeHealthy)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("sessions"))
})

it("each pong without a queue doubles the window, up to the maximum", async () => {
  const driver = new Driver(300)
  const ids = driver.enter(450)
  const sizes = range(0, 3).map(() => {
    driver.pong(0)
    return driver.window.size
  })
  expect([sizes, driver.started]).toEqual([[sizeHealthy, 2 * sizeHealthy, 300], ids])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("growth"))
})

it("a pong confirms the acquires before its ping, except the newest `queued`", async () => {
  const driver = new Driver()
  driver.enter(40)
  driver.leave([0, 1])
  driver.pong(4)
  // The window has shrunk by two, and still contains the four queued acquires and the two after the ping.
  expect(driver.started).toHaveLength(sizeInitial + 2 + (sizeInitial - 2 - 6))
  const count = driver.started.length
  driver.leave([sizeInitial - 5])
  expect(driver.started).toHaveLength(count)
  driver.leave([sizeInitial - 4])
  expect(driver.started).toHaveLength(count + 1)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("confirmation"))
})

it("during a stall, the window shrinks once and the pings back off", async () => {
  const driver = new Driver()
  driver.enter(40)
  driver.runUntil(3_500, sizeInitial)
  expect([driver.started.length, driver.window.size]).toEqual([sizeInitial, sizeInitial / 2])
  expect(driver.pings).toEqual([0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1_000, 2_000, 3_000])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("stall"))
})

it("the manager's allowance is short while acquires are held back, and long once the node reports a queue", () => {
  const driver = new Driver()
  driver.enter(sizeInitial)
  expect(driver.window.allowanceMillis).toBe(0)
  driver.enter(1)
  expect(driver.window.allowanceMillis).toBe(constants.burstAllowanceMillis)
  driver.pong(1)
  expect(driver.window.allowanceMillis).toBe(constants.congestionAllowanceMillis)
})

it("congestion ends with the first pong that finds no queue and leaves no backlog", async () => {
  const driver = new Driver()
  driver.enter(60)
  driver.pong(sizeInitial)
  driver.pong(0)
  expect([driver.window.size, driver.window.isCongested]).toEqual([sizeInitial, true])
  driver.pong(0)
  expect([driver.window.isCongested, driver.window.allowanceMillis, driver.window.dueAt]).toEqual([false, 0, Infinity])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("recovery"))
})

it("a queue that new acquires keep joining shrinks the window to the minimum", async () => {
  const driver = new Driver()
  driver.enter(60)
  for (let round = 0; round < 5; round++) {
    driver.leave(driver.started)
    driver.pong(sizeInitial)
  }
  expect(driver.window.size).toBe(sizeMin)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("lasting-queue"))
})

it("a rejection shrinks the window to the minimum, and starts the pings", async () => {
  const driver = new Driver()
  driver.enter(1)
  driver.runUntil(5_000)
  driver.report({ type: "rejected" })
  expect([driver.window.size, driver.pings]).toEqual([sizeMin, [5_000]])
  driver.pong(1)
  expect(driver.window.isCongested).toBe(true)
  driver.runUntil(10_000, 0)
  expect([driver.window.isCongested, driver.pings]).toEqual([false, [5_000, 5_000]])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("rejection"))
})

it("under a frozen clock, a backlog drains although the node reports a queue", async () => {
  const driver = new Driver()
  const ids = driver.enter(50)
  for (const queued of [sizeInitial, sizeInitial, 3, 3, 0, 2, 0, 0]) if (driver.window.heldBack > 0) driver.pong(queued)
  expect(driver.started).toEqual(ids)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("frozen-clock"))
})

it("a wait starts at its limit, and fails there once the congestion has lasted", async () => {
  const driver = new Driver()
  driver.enter(sizeInitial)
  // The congestion begins with the first pong, after a millisecond.
  const [failing, last, short] = [overloadMillis + 1, overloadMillis, 1].flatMap((limit) => driver.enter(1, limit))
  driver.runUntil(limitMillisMin - 1, 100)
  expect(driver.started).toHaveLength(sizeInitial)
  driver.runUntil(limitMillisMin, 100)
  expect(driver.started.at(-1)).toBe(short)
  driver.runUntil(overloadMillis, 100)
  expect([driver.started.at(-1), driver.acquires.fail]).toEqual([last, []])
  driver.runUntil(overloadMillis + 1, 100)
  expect(driver.acquires.fail).toEqual([failing])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("limits"))
})

it("starting all waits at their limit does not end the congestion", async () => {
  const driver = new Driver()
  const first = driver.enter(30, 200)
  driver.runUntil(1_800, 100)
  expect(driver.started).toEqual(first)
  driver.leave(first)
  driver.enter(30, 200)
  driver.runUntil(1_800 + limitMillisMin, 100)
  expect(driver.acquires.fail).toHaveLength(30 - driver.window.size)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("short-waits"))
})

it("the waits that start at their limit are bounded, and the others fail", async () => {
  const driver = new Driver(sizeHealthy)
  driver.hasSessions = false
  const ids = driver.enter(overdueFactor * sizeHealthy + 2, 200)
  driver.runUntil(limitMillisMin)
  expect([driver.started, driver.acquires.fail]).toEqual([ids.slice(0, -2), ids.slice(-2)])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("huge-burst"))
})

it("during an outage, a wait starts at its limit although the congestion has lasted", async () => {
  const driver = new Driver()
  const ids = driver.enter(20, 3_000)
  driver.runUntil(2_500, 100)
  driver.isAvailable = false
  driver.runUntil(3_000)
  expect([driver.started, driver.acquires.fail]).toEqual([ids, []])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("outage"))
})

it("nested acquires start first, within the window, and the others do not starve", async () => {
  const driver = new Driver()
  const plain = driver.enter(sizeInitial + 3).slice(sizeInitial)
  const nested = driver.enter(overtakesMax + 2, Infinity, 1)
  expect(driver.started).toHaveLength(sizeInitial)
  driver.pong(0)
  expect(driver.started.slice(sizeInitial))
    .toEqual([...nested.slice(0, overtakesMax), plain[0], ...nested.slice(overtakesMax), ...plain.slice(1)])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("nested"))
})

it("the caller that holds more locks goes first, and each lower level still gets a turn", async () => {
  const driver = new Driver()
  const plain = driver.enter(sizeInitial + 1).slice(sizeInitial)
  const one = driver.enter(2, Infinity, 1)
  const three = driver.enter(overtakesMax + 1, Infinity, 3)
  driver.pong(0)
  expect(driver.started.slice(sizeInitial))
    .toEqual([...three.slice(0, overtakesMax), one[0], three[overtakesMax], one[1], ...plain])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("levels"))
})

it("a backlog and its failures are reported once a second, and nothing afterwards", async () => {
  const driver = new Driver()
  driver.enter(sizeInitial)
  driver.enter(2, 2_500)
  const [canceled, expired] = driver.enter(2)
  driver.runUntil(3_500, 100)
  driver.leave([canceled!])
  driver.leave([expired!], true)
  driver.runUntil(10_000, 100)
  expect(driver.reports).toEqual([
    [1_000, { heldBack: 4, failed: 0 }],
    [2_000, { heldBack: 4, failed: 0 }],
    [3_000, { heldBack: 2, failed: 2 }],
    [4_000, { heldBack: 0, failed: 1 }]
  ])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("reports"))
})

it("a new stream replaces the unanswered ping, and starts no acquire", async () => {
  const driver = new Driver()
  driver.enter(20)
  driver.runUntil(300)
  driver.report({ type: "connected", isStream: true })
  expect([driver.started.length, driver.pings]).toEqual([sizeInitial, [0, 300]])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("switch"))
})

it("without a stream no acquire is held back, until a stream is active again", async () => {
  const driver = new Driver()
  driver.enter(30)
  driver.pong(sizeInitial)
  driver.report({ type: "connected", isStream: false }, { type: "pong", queued: 5 }, { type: "rejected" })
  driver.enter(30)
  expect([driver.started.length, driver.window.allowanceMillis, driver.window.dueAt]).toEqual([60, 0, Infinity])
  driver.report({ type: "connected", isStream: true })
  driver.enter(30)
  expect(driver.started).toHaveLength(60 + sizeInitial / 2)
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("http"))
})

it("an abort ends every held-back acquire, and none counts as overloaded", async () => {
  const driver = new Driver()
  const ids = [...driver.enter(20, 1_000), ...driver.enter(2, 1_000, 1)]
  driver.report({ type: "abort" })
  expect(driver.acquires.abort.toSorted((a, b) => a - b)).toEqual(ids.slice(sizeInitial))
  driver.runUntil(5_000, 0)
  expect([driver.started.length, driver.acquires.fail, driver.reports]).toEqual([sizeInitial, [], []])
  await expect(driver.transcript).toMatchFileSnapshot(transcriptPath("abort"))
})

const randomEvent = (below: (bound: number) => number, entered: number): Event => {
  const id = Math.max(0, entered - 1 - below(60))
  const kind = entered === 0 ? 0 : below(200)
  if (kind < 80) {
    return { type: "enter", id: entered, limitMillis: [1, 700, 3_000, Infinity][below(4)]!, locksHeld: below(3) }
  }
  if (kind < 125) return { type: "sent", id }
  if (kind < 160) return { type: "leave", id, isOverloaded: below(4) === 0 }
  if (kind < 180) return { type: "tick", isAvailable: below(5) > 0 }
  if (kind < 194) return { type: "pong", queued: below(4) === 0 ? 0 : below(30) }
  if (kind < 197) return { type: "rejected" }
  return kind < 199 ? { type: "connected", isStream: below(5) > 0 } : { type: "abort" }
}

it("under random events, each acquire gets at most one action, and a tick leaves nothing due", async () => {
  const recorder = new Recorder()
  let state = 1
  const below = (bound: number) => (state = state * 48_271 % 2_147_483_647) % bound
  const heldBack = new Set<number>()
  for (let step = 0, now = 0, entered = 0; step < 2_000; step++, now += below(40)) {
    const event = randomEvent(below, entered)
    if (event.type === "enter") heldBack.add(entered++)
    if (event.type === "leave") heldBack.delete(event.id)
    const unexpected = recorder.step(now, event).filter((each) => "acquire" in each && !heldBack.delete(each.acquire))
    const isDue = event.type === "tick" && recorder.window.dueAt <= now
    expect([unexpected, isDue, recorder.window.heldBack], `step ${step}`).toEqual([[], false, heldBack.size])
  }
  await expect(recorder.transcript).toMatchFileSnapshot(transcriptPath("random"))
})
