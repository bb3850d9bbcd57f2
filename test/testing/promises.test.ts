/**
 * `holdfast/promise/testing` as a program's tests use it, with real and with fake timers.
 */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { LockHeld, LockLost, WaitTimeout } from "../../src/promise.ts"
import { createTestCluster, type TestCluster } from "../../src/promise/testing.ts"

let cluster: TestCluster

const reasonOf = (error: unknown): unknown => error instanceof LockLost ? error.reason : error

const untilAborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }))

describe("The promise test cluster", () => {
  beforeEach(() => void (cluster = createTestCluster()))
  afterEach(() => cluster.close())

  it("client.lose ends a lock on demand, and the next waiter gets it", async () => {
    const client = await cluster.createClient()
    const other = await cluster.createClient({ label: "other" })
    const running = client.withLock("a", ({ signal }) => untilAborted(signal)).catch(reasonOf)
    await cluster.until("a", ({ holders }) => holders.length === 1)
    const waiting = other.acquire("a")
    const { queue } = await cluster.until("a", ({ queue }) => queue.length === 1)
    assert.deepStrictEqual(queue.map(({ label }) => label), ["other"])
    client.lose("a")
    assert.strictEqual(await running, "session-ended")
    assert.strictEqual((await waiting).token, 2)
    assert.deepStrictEqual((await cluster.look("a")).holders.map(({ label }) => label), ["other"])
    assert.throws(() => client.lose("a"), /holds no lock "a"/)
  })

  it("a test client rejects with the error classes of `holdfast/promise`", async () => {
    const client = await cluster.createClient()
    await (await cluster.createClient()).acquire("a")
    assert.instanceOf(await client.tryAcquire("a").catch((error: unknown) => error), LockHeld)
    assert.instanceOf(await client.acquire("a", { wait: 20 }).catch((error: unknown) => error), WaitTimeout)
    client.allow("acquire:jobs/*")
    assert.strictEqual((await client.acquire("b").catch((error: unknown) => error) as Error).name, "Forbidden")
    assert.throws(() => client.allow("nonsense"), /nonsense/)
  })

  it("`until` rejects if its condition throws, and createClient rejects an invalid option", async () => {
    const condition = () => {
      throw new Error("a wrong condition")
    }
    assert.match(String(await cluster.until("a", condition).catch(String)), /a wrong condition/)
    const invalid = await cluster.createClient({ ttl: "soon" as never }).catch((error: unknown) => error)
    assert.match(String(invalid), /ttl/)
  })
})

describe("The promise test cluster with fake timers", () => {
  beforeEach(() => {
    vi.useFakeTimers()
    cluster = createTestCluster()
  })
  afterEach(async () => {
    vi.useRealTimers()
    await cluster.close()
  })

  it("a lock stays held while the test advances time", async () => {
    const client = await cluster.createClient({ ttl: "10 seconds" })
    const work = client.withLock("a", () => new Promise((resolve) => setTimeout(() => resolve("done"), 600_000)))
    await cluster.until("a", ({ holders }) => holders.length === 1)
    await vi.advanceTimersByTimeAsync(599_999)
    const [holder] = (await cluster.look("a")).holders
    assert.strictEqual(holder?.heldMs, 599_999)
    await vi.advanceTimersByTimeAsync(1)
    assert.strictEqual(await work, "done")
  })

  it("a disconnected client loses its lock at 90% of the TTL, and not before", async () => {
    const client = await cluster.createClient({ ttl: "10 seconds" })
    const lock = await client.acquire("a")
    client.disconnect()
    await vi.advanceTimersByTimeAsync(8999)
    assert.strictEqual(lock.state, "jeopardy")
    await vi.advanceTimersByTimeAsync(1)
    assert.strictEqual(lock.state, "lost")
    client.reconnect()
    const again = client.acquire("a")
    // The next dial follows a random backoff of up to 2 s, and the tick after it.
    await vi.advanceTimersByTimeAsync(3000)
    assert.strictEqual((await again).state, "held")
  })

  it("a wait times out at its deadline, and not before", async () => {
    const client = await cluster.createClient()
    await (await cluster.createClient()).acquire("a")
    let ended: unknown = null
    void client.acquire("a", { wait: "1 minute" }).catch((error: unknown) => (ended = error))
    await cluster.until("a", ({ queueLength }) => queueLength === 1)
    await vi.advanceTimersByTimeAsync(59_000)
    assert.isNull(ended)
    await vi.advanceTimersByTimeAsync(3000)
    assert.instanceOf(ended, WaitTimeout)
  })

  it("a disconnected client closes without time advancing", async () => {
    const client = await cluster.createClient()
    await client.acquire("a")
    client.disconnect()
    await client.close()
    assert.match(String(await client.acquire("b").catch(String)), /closed/)
  })

  it("a paused process finds its lock lost after the clock jumps", async () => {
    const client = await cluster.createClient({ ttl: "10 seconds" })
    const lock = await client.acquire("a")
    vi.advanceTimersByTime(20_000)
    assert.strictEqual(lock.state, "lost")
    assert.strictEqual((await (await cluster.createClient()).acquire("a")).state, "held")
  })
})
