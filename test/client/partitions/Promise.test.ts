/** What the promise client adds to `partitions`: signals, callbacks that cannot be interrupted, and async contexts. */
import { AsyncLocalStorage } from "node:async_hooks"
import { once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { expect, it, vi } from "vitest"
import { Forbidden, InvalidRequest, type PartitionWork } from "../../../src/promise.ts"
import { createTestCluster } from "../../../src/promise/testing.ts"

const untilStopped: PartitionWork = ({ signal }) => once(signal, "abort")

it("after an abort, a partition moves and the call resolves only when the callback has settled", async () => {
  await using cluster = createTestCluster()
  const [a, b] = [await cluster.createClient({ label: "a" }), await cluster.createClient({ label: "b" })]
  const [stop, hung, ended] = [new AbortController(), Promise.withResolvers<void>(), vi.fn()]
  const hangs: PartitionWork = (held) => held.partition === 0 ? hung.promise : untilStopped(held)
  const first = a.partitions("orders", 2, { signal: stop.signal }, hangs).then(ended)
  await cluster.until("orders/partitions/1", ({ holders }) => holders.length === 1)
  const second = b.partitions("orders", 2, untilStopped)
  stop.abort()
  await cluster.until("orders/partitions/1", ({ holders }) => holders[0]?.label === "b")
  const { holders } = await cluster.until("orders/partitions/0", ({ queueLength }) => queueLength === 1)
  expect([holders[0]!.label, ended.mock.calls]).toEqual(["a", []])
  hung.resolve()
  await first
  await cluster.until("orders/partitions/0", ({ holders }) => holders[0]?.label === "b")
  await b.close()
  await expect(second).resolves.toBeUndefined()
})

it("work that rejects as it stops causes a warning, unless it rejects with the abort", async () => {
  await using cluster = createTestCluster()
  const client = await cluster.createClient()
  const [stop, warnings, started] = [new AbortController(), Array<string>(), new Set<number>()]
  const onWarning = ({ message }: Error) => warnings.push(message)
  process.on("warning", onWarning)
  await client.partitions("orders", 2, { signal: stop.signal }, ({ partition, signal }) => {
    const work = setTimeout(60_000, null, { signal })
    if (started.add(partition).size === 2) stop.abort()
    return partition === 0 ? work : work.catch(() => Promise.reject(new Error("the flush failed")))
  })
  await vi.waitFor(() => expect(warnings).toEqual([expect.stringMatching(/partitions\/1.*the flush failed/)]))
  process.off("warning", onWarning)
})

it("the work gets its token, and runs in the async context of the call", async () => {
  await using cluster = createTestCluster()
  const client = await cluster.createClient()
  const [storage, seen] = [new AsyncLocalStorage<string>(), Promise.withResolvers<[unknown, number]>()]
  void storage.run("caller", () =>
    client.partitions("orders", 1, (held) => {
      seen.resolve([storage.getStore(), held.token])
      return untilStopped(held)
    }))
  expect(await seen.promise).toEqual(["caller", (await cluster.look("orders/partitions/0")).holders[0]!.token])
})

it("a call with an aborted signal or a closed client resolves without work", async () => {
  await using cluster = createTestCluster()
  const [client, work] = [await cluster.createClient(), vi.fn()]
  await client.partitions("orders", 2, { signal: AbortSignal.abort() }, work)
  await client.close()
  await client.partitions("orders", 2, work)
  expect(work).not.toHaveBeenCalled()
})

it("a call without work or without permission rejects", async () => {
  await using cluster = createTestCluster()
  const client = await cluster.createClient()
  await expect(client.partitions("orders", 2, {} as never)).rejects.toBeInstanceOf(InvalidRequest)
  client.allow("look:orders/*")
  await expect(client.partitions("orders", 2, untilStopped)).rejects.toBeInstanceOf(Forbidden)
})

it("a watch awaits onStart before its first event, and throws its error", async () => {
  await using cluster = createTestCluster()
  const client = await cluster.createClient()
  const order: Array<string> = []
  const onStart = () => client.withLock("report", () => {}).then(() => order.push("started"))
  for await (const { event } of client.watch("report", { onStart })) if (order.push(event) === 3) break
  expect(order).toEqual(["started", "granted", "released"])
  const failing = client.watch("report", { onStart: () => Promise.reject(new Error("the read failed")) })
  await expect(failing[Symbol.asyncIterator]().next()).rejects.toThrow("the read failed")
})
