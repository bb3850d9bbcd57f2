/**
 * How often the system uptime is read, and that no suspend is missed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { uptime as systemUptime } from "node:os"
import { LeaseClock, MachineUptime, uptimeOn } from "../../src/client/LeaseClock.ts"

/** A machine whose clocks the test advances: both together, or during a suspend all but the monotonic clock. */
const makeMachine = (platform: NodeJS.Platform = "linux") => {
  const at = { monotonic: 1000, day: 1_700_000_000_000, up: 5000, reads: 0 }
  const clock = {
    currentTimeMillisUnsafe: () => Math.floor(at.day),
    monotonicTimeNanosUnsafe: () => BigInt(Math.round(at.monotonic * 1e6))
  } as Clock.Clock
  const uptime = uptimeOn(platform, () => {
    at.reads += 1
    return at.up
  })
  const pass = (millis: number, monotonic = millis) => {
    at.day += millis
    at.up += millis
    at.monotonic += monotonic
  }
  return { at, up: () => uptime(clock), runs: pass, sleeps: (millis: number) => pass(millis, 0) }
}

describe("The system uptime", () => {
  it("the uptime clock follows the monotonic clock, and is read at most once every 20 ms", () => {
    const { at, runs, up } = makeMachine()
    for (let turn = 0; turn < 200; turn++) {
      assert.approximately(up(), at.up, 1e-6)
      runs(0.5)
    }
    assert.strictEqual(at.reads, 5)
  })

  it("the uptime clock reflects a suspend immediately", () => {
    const { at, sleeps, up } = makeMachine()
    up()
    sleeps(60_000)
    assert.strictEqual(up(), at.up)
    assert.strictEqual(at.reads, 2)
  })

  it.each(["linux", "win32"] as const)("the uptime clock on %s is reread after a suspend of 5 ms", (platform) => {
    const { sleeps, up } = makeMachine(platform)
    up()
    sleeps(4)
    assert.strictEqual(up(), 5_000)
    sleeps(1)
    assert.strictEqual(up(), 5_005)
  })

  it("the uptime clock is read on its first use, even if both clocks agree", () => {
    const { at, up } = makeMachine()
    at.day = at.monotonic
    assert.strictEqual(up(), at.up)
  })

  it("the default uptime clock reports this machine's uptime in milliseconds", () => {
    const clock = Effect.runSync(Clock.Clock)
    const expected = uptimeOn(process.platform, () => systemUptime() * 1_000)(clock)
    assert.approximately(Effect.runSync(MachineUptime)(clock), expected, 10_000)
  })

  it("the uptime clock reflects a suspend within 20 ms even if the wall clock hides it", () => {
    const { at, runs, sleeps, up } = makeMachine()
    up()
    sleeps(60_000)
    at.day -= 60_000
    runs(19)
    assert.strictEqual(up(), at.up - 60_000)
    runs(1)
    assert.strictEqual(up(), at.up)
  })

  it("the uptime clock is not read on platforms that report whole seconds", () => {
    const { at, runs, up } = makeMachine("darwin")
    assert.strictEqual(up(), 0)
    runs(60_000)
    assert.strictEqual(up(), 0)
    assert.strictEqual(at.reads, 0)
  })

  it("the uptime clock does not decrease when the wall clock is set", () => {
    const { at, up } = makeMachine()
    up()
    at.day -= 3_600_000
    assert.strictEqual(up(), at.up)
  })
})

it.effect("The lease clock adds each suspend to the monotonic time, and ignores an uptime that lags", () =>
  Effect.gen(function*() {
    let uptime = 5_000
    yield* TestClock.adjust(100)
    const { atLeast, now } = yield* LeaseClock.pipe(
      Effect.provide(LeaseClock.layer),
      Effect.provideService(MachineUptime, () => uptime)
    )
    uptime += 60_000
    assert.deepStrictEqual([atLeast(), now(), atLeast()], [100, 60_100, 60_100])
    yield* TestClock.adjust(10)
    assert.strictEqual(now(), 60_110)
  }))
