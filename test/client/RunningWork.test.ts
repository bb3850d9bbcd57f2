/**
 * While work runs and the cluster still has its grant, the client renews it, also after it has reported a loss. The TTL
 * is 15 s.
 */
import { describe, expect, it } from "@effect/vitest"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequestParams.ts"
import { Block } from "../../src/client/engine/Block.ts"
import { makeManualEngine } from "./ManualEngine.ts"

const ignore = () => {}

const makeClient = () => {
  const client = makeManualEngine()
  const hold = (name: string, options: Partial<AcquireRequest> = {}) => {
    const acquire = client.acquire(name, options)
    client.settle()
    return acquire.lock!
  }
  return {
    ...client,
    hold,
    work: (name: string, options: Partial<AcquireRequest> = {}) => {
      const block = new Block(hold(name, options))
      block.held.beginWork()
      return block
    },
    /** Runs the client's timers and the cluster, and calls `step` four times per second. */
    run: (millis: number, step = ignore) => {
      for (let left = millis; left > 0; left -= 250) {
        step()
        client.wake()
        client.live(250)
      }
    },
    held: (...names: ReadonlyArray<string>) => names.filter((name) => client.holders(name).length > 0)
  }
}

describe("Running work after an outage that was longer than its lease", () => {
  it.each([14_000, 600_000])("sees a permanent loss, and keeps its grant until it ends (%d ms)", (millis) => {
    const client = makeClient()
    const block = client.work("a")
    client.outage(millis)
    expect(block.loss?.reason).toBe("expired")
    client.run(60_000)
    expect([block.held.state, client.holders("a")]).toEqual(["lost", [block.grant.token]])
    block.finish(ignore)
    client.settle()
    expect(client.held("a")).toEqual([])
    client.run(15_000)
    expect(client.calls.isIdle).toBe(true)
  })

  it("keeps its grant through a second outage and a close", () => {
    const client = makeClient()
    client.work("a")
    for (const fault of [() => client.outage(20_000), () => client.outage(20_000), () => client.close()]) {
      fault()
      client.run(20_000)
      expect(client.held("a")).toEqual(["a"])
    }
  })

  it("keeps its grant if the client was closed before the outage", () => {
    const client = makeClient()
    client.work("a")
    client.close()
    client.outage(20_000)
    client.run(60_000)
    expect(client.held("a")).toEqual(["a"])
  })

  it("delays no successor if it stops on the signal, and does not wait for the cluster", () => {
    const client = makeClient()
    const block = client.work("a")
    let isDone = false
    block.held.onLost(() => block.finish(() => void (isDone = true)))
    client.outage(20_000)
    expect(isDone).toBe(true)
    client.settle()
    expect(client.held("a")).toEqual([])
  })

  it("frees each lock of a session with its own work", () => {
    const client = makeClient()
    const [first] = [client.work("a"), client.work("b")]
    client.outage(20_000)
    client.run(30_000)
    first.finish(ignore)
    client.run(30_000, () => void client.settle())
    expect(client.held("a", "b")).toEqual(["b"])
  })

  it("keeps a grant that it shares with a released handle of the same owner", () => {
    const client = makeClient()
    client.work("a", { owner: "me" })
    const idle = client.hold("a", { owner: "me" })
    client.outage(20_000)
    idle.release(ignore)
    client.run(60_000)
    expect(client.held("a")).toEqual(["a"])
  })

  it("is no longer renewed once the cluster has ended its session", () => {
    const client = makeClient()
    client.work("a")
    client.calls.disconnected()
    client.pass(16_000)
    client.reconnect()
    client.run(1_000)
    client.pass(15_000)
    client.wake()
    expect([client.held("a"), client.take()]).toEqual([[], []])
  })
})

describe("The other grants of a session that is renewed for running work", () => {
  it.each([0, 5_000])("are released a TTL after the outage, plus their lock-delay of %d ms", (lockDelayMs) => {
    const client = makeClient()
    client.work("a")
    client.hold("idle", { params: { lockDelayMs } })
    client.outage(60_000)
    client.run(15_000 + lockDelayMs)
    expect(client.held("a", "idle")).toEqual(["a", "idle"])
    client.run(1_000)
    expect(client.held("a", "idle")).toEqual(["a"])
  })

  it("include a grant whose work has ended, if another handle of its owner was never released", () => {
    const client = makeClient()
    client.work("a")
    const block = client.work("shared", { owner: "me" })
    client.hold("shared", { owner: "me" })
    client.outage(20_000)
    client.run(30_000)
    expect(client.held("shared")).toEqual(["shared"])
    block.finish(ignore)
    client.run(1_000)
    expect(client.held("a", "shared")).toEqual(["a"])
  })

  it("expire with the session if no work is running", () => {
    const client = makeClient()
    client.hold("idle")
    client.outage(20_000)
    client.run(15_250)
    expect(client.held("idle")).toEqual([])
  })
})

describe("The limits of hung work after an outage", () => {
  it("maxHold ends its grant", () => {
    const client = makeClient()
    client.work("a", { params: { maxHoldMs: 40_000 } })
    client.outage(20_000)
    client.run(39_750)
    expect(client.held("a")).toEqual(["a"])
    client.run(500)
    expect(client.held("a")).toEqual([])
  })

  it("progress ends its grant when the beats stop", () => {
    const client = makeClient()
    const { held } = client.work("a", { progressMillis: 25_000 })
    client.outage(20_000)
    client.run(40_000, () => held.beat())
    expect(client.held("a")).toEqual(["a"])
    client.run(40_000)
    expect(client.held("a")).toEqual([])
  })

  it("a force-release ends its grant", () => {
    const client = makeClient()
    const block = client.work("a")
    client.outage(20_000)
    client.run(20_000)
    const next = client.acquire("a", { params: { takeBackMs: 1_000 } })
    client.run(16_000)
    expect([next.lock?.state, block.loss?.reason]).toEqual(["held", "expired"])
  })
})

describe("A minimum hold after an outage", () => {
  it.each([
    { ends: "returns", millis: 20_000, held: ["a"] },
    { ends: "returns", millis: 0, held: ["a"] },
    { ends: "fails", millis: 20_000, held: [] }
  ])("work that $ends $millis ms after the outage leaves $held held", ({ ends, held, millis }) => {
    const client = makeClient()
    const block = client.work("a", { atLeastMillis: 300_000 })
    client.outage(20_000)
    client.run(millis)
    if (ends === "fails") block.fail()
    let isDone = false
    block.finish(() => void (isDone = true))
    client.settle()
    expect(isDone).toBe(true)
    client.run(60_000)
    expect(client.held("a")).toEqual(held)
  })
})
