/**
 * Tests of `report.ts` with an in-memory cluster, written for Vitest. For Jest, replace the `vitest` import with:
 *
 *     import { afterEach, beforeEach, expect, jest as vi, test } from "@jest/globals"
 */
import { LockLost, WaitTimeout } from "holdfast/promise"
import { createTestCluster, type TestCluster } from "holdfast/promise/testing"
import { afterEach, beforeEach, expect, test, vi } from "vitest"
import { writeReport } from "./report.ts"

let cluster: TestCluster

beforeEach(() => {
  cluster = createTestCluster()
})
afterEach(() => cluster.close())

test("writes all parts", async () => {
  const written: Array<string> = []
  await writeReport(await cluster.createClient(), async (part) => void written.push(part))
  expect(written).toEqual(["sales", "stock", "staff"])
})

test("stops writing when the lock is lost", async () => {
  const client = await cluster.createClient()
  const written: Array<string> = []
  const running = writeReport(client, async (part) => {
    written.push(part)
    if (part === "stock") client.lose("report")
  })
  await expect(running).rejects.toThrow(LockLost)
  expect(written).toEqual(["sales", "stock"])
})

test("waits while another host holds the lock", async () => {
  const other = await (await cluster.createClient({ label: "web1" })).acquire("report")
  const written: Array<string> = []
  const running = writeReport(await cluster.createClient({ label: "web2" }), async (part) => void written.push(part))
  const { queue } = await cluster.until("report", ({ queueLength }) => queueLength === 1)
  expect(queue[0]?.label).toBe("web2")
  expect(written).toEqual([])
  await other.release()
  await running
  expect(written).toHaveLength(3)
})

test("times out after a minute", async () => {
  vi.useFakeTimers()
  const later = createTestCluster()
  await (await later.createClient()).acquire("report")
  const running = writeReport(await later.createClient(), async () => {}).catch((error: unknown) => error)
  await later.until("report", ({ queueLength }) => queueLength === 1)
  await vi.advanceTimersByTimeAsync(61_000)
  expect(await running).toBeInstanceOf(WaitTimeout)
  vi.useRealTimers()
  await later.close()
})
