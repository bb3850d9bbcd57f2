/** Watches whose events span several pages, are missed by the hub, or wait for a slow client. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as FairScheduler from "../../../src/limiters/FairScheduler.ts"
import type { Decoded, Encodable } from "../../../src/ports/etcd/grpc/Protobuf.ts"
import { WatchRequest, type WatchResponse } from "../../../src/ports/etcd/Messages.ts"
import { serveWatches } from "../../../src/ports/etcd/Watch.ts"
import { Watcher, WatchHub } from "../../../src/ports/etcd/WatchHub.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"

const start = Effect.gen(function*() {
  const port = yield* memoryPort
  const lease = yield* port.lease
  /** Returns the revision of the change. */
  const put = (key: string, value = Buffer.alloc(0)) =>
    Effect.map(
      port.txn({ success: [{ put: { key: Buffer.from(key), value, lease } }] }),
      ({ header }) => Number(header!.revision)
    )
  return { context: port.context, put }
})

const untilIdle = (watcher: Watcher) => Effect.repeat(Effect.yieldNow, { until: () => watcher.wake !== undefined })

const jobs = { start: "jobs/", end: "jobs0" }

it.effect("A watch delivers a backlog of several pages without a further change", () =>
  Effect.gen(function*() {
    const { context, put } = yield* start
    const revisions = yield* Effect.forEach(Array.from({ length: 150 }, (_, at) => `jobs/${at}`), (key) => put(key))
    const delivered: Array<number> = []
    const watcher = new Watcher(revisions[0]!)
    yield* Effect.forkChild(
      context.hub.follow(
        client,
        jobs,
        watcher,
        (events) => Effect.sync(() => void delivered.push(...events.map(({ revision }) => revision)))
      )
    )
    yield* untilIdle(watcher)
    assert.deepStrictEqual(delivered, revisions)
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A change reaches each of 150 watches once, although only 64 resume per turn", () =>
  Effect.gen(function*() {
    const { context, put } = yield* start
    const from = (yield* put("other")) + 1
    const watchers = Array.from({ length: 150 }, () => new Watcher(from))
    const notified: Array<number> = []
    for (const [at, watcher] of watchers.entries()) {
      yield* Effect.forkChild(
        context.hub.follow(client, jobs, watcher, () => Effect.sync(() => void notified.push(at)))
      )
    }
    yield* Effect.forEach(watchers, untilIdle)
    yield* put("jobs/a")
    yield* Effect.repeat(Effect.yieldNow, { until: () => notified.length >= watchers.length, times: 1_000 })
    assert.sameMembers(notified, [...watchers.keys()])
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A range watch fails with Compacted if its event is compacted before the hub is notified", () =>
  Effect.gen(function*() {
    const { context, put } = yield* start
    const listeners: Array<() => void> = []
    const listen = (listener: () => void) => (listeners.push(listener), () => {})
    const node = { ...context.node, events: { listen } as typeof context.node.events }
    const hub = new WatchHub({ ...context, node }, yield* FairScheduler.make)
    const watcher = new Watcher((yield* put("busy")) + 1)
    const ended = yield* Effect.forkChild(Effect.flip(hub.follow(client, jobs, watcher, () => Effect.void)))
    yield* untilIdle(watcher)
    const missed = yield* put("jobs/a")
    yield* Effect.replicateEffect(put("busy", Buffer.alloc(4_000, "x")), 1_100, { discard: true })
    listeners.pop()!()
    assert.isBelow(hub.deliveredThrough(watcher), missed)
    assert.propertyVal(yield* Fiber.join(ended), "_tag", "Compacted")
  }).pipe(Effect.provide(memoryCluster)))

/** Serves a Watch stream whose client reads events only while `reading` is open. */
const openStream = Effect.gen(function*() {
  const { context, put } = yield* start
  yield* put("first")
  const requests = yield* Queue.unbounded<Decoded<typeof WatchRequest>>()
  const reading = Latch.makeUnsafe(true)
  const responses: Array<WatchResponse> = []
  const send = (response: WatchResponse) =>
    Effect.map(response.events === undefined ? Effect.void : reading.await, () => void responses.push(response))
  const unlimited = { ...client, reserveWatch: () => () => {} }
  yield* Effect.forkChild(serveWatches(context, unlimited, Stream.fromQueue(requests), send))
  const request = (fields: Encodable<typeof WatchRequest>) =>
    Effect.andThen(Queue.offer(requests, WatchRequest.make(fields)), TestClock.adjust(100))
  return { put, reading, request, responses }
})

it.effect("An automatic watch ID skips the IDs that the client has chosen", () =>
  Effect.gen(function*() {
    const { request, responses } = yield* openStream
    for (const watchId of [1n, 2n, 0n, 0n]) yield* request({ create: { key: Buffer.from("a"), watchId } })
    assert.deepStrictEqual(responses.map(({ watchId }) => watchId), [1n, 2n, 0n, 3n])
  }).pipe(Effect.provide(memoryCluster)))

it.effect("A progress response waits until a slow client has received the events that it covers", () =>
  Effect.gen(function*() {
    const { put, reading, request, responses } = yield* openStream
    yield* request({ create: { key: Buffer.from("a") } })
    yield* reading.close
    const revision = yield* put("a")
    yield* request({ progress: {} })
    assert.lengthOf(responses, 1)
    yield* reading.open
    yield* TestClock.adjust(100)
    assert.deepStrictEqual(responses.slice(1).map(({ watchId }) => watchId), [0n, -1n])
    assert.isAtLeast(Number(responses[2]!.header!.revision), revision)
  }).pipe(Effect.provide(memoryCluster)))

it.effect("An idle watch with progressNotify is sent the current revision every 30 seconds", () =>
  Effect.gen(function*() {
    const { put, request, responses } = yield* openStream
    yield* request({ create: { key: Buffer.from("idle"), progressNotify: true } })
    responses.length = 0
    // The request has already taken 100 ms of the first interval.
    for (const millis of [29_899, 29_999]) {
      const revision = yield* put("busy")
      yield* TestClock.adjust(millis)
      assert.isEmpty(responses)
      yield* TestClock.adjust(1)
      assert.deepStrictEqual(responses.map(({ events, watchId }) => [watchId, events]), [[0n, undefined]])
      assert.isAtLeast(Number(responses.pop()!.header!.revision), revision)
    }
  }).pipe(Effect.provide(memoryCluster)))
