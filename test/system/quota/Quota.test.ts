/**
 * A node at its memory quota. A client without limits keeps acquiring locks with long names and values on a node with a
 * small heap, which is killed and restarted twice. The test fails if an earlier holder loses its lock, if capacity does
 * not return after the client exits, or if the node exits.
 */
import { assert, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { createClient } from "../../../src/promise.ts"
import * as Cluster from "../../support/Cluster.ts"
import { metric, residentBytes } from "../../support/NodeProbe.ts"
import { nowMillis } from "../../support/Now.ts"
import type { TestNode } from "../../support/TestNode.ts"
import * as Options from "../Options.ts"

/** The minimum duration. With 0, the result does not depend on timing. */
const minutes = Options.number("minutes", 10)
const heapMegabytes = Options.integer("heap", 400, 200)

const oldHolders = 50
const lanes = 64

const clientOf = (node: TestNode, ttl: "1 minute" | "1 day") =>
  Effect.acquireRelease(
    Effect.promise(() => createClient({ nodes: Cluster.addressesOf([node]), ttl })),
    (client) => Effect.promise(() => client.close())
  )

type Client = Effect.Success<ReturnType<typeof clientOf>>

interface Taken {
  held: number
  refused: number
  /** Stops the retries, which a closed client would reject in a busy loop. */
  isOver: boolean
}

/** Keeps acquiring locks, even after rejections. */
const lane = Effect.fnUntraced(function*(client: Client, taken: Taken, number: number) {
  for (let at = 0; !taken.isOver; at++) {
    const name = `jobs/${number}/${at}/${"n".repeat(400)}`
    const request = { value: "v".repeat(4_080) + at, wait: "5 seconds" } as const
    yield* Effect.promise(() => client.acquire(name, request).then(() => taken.held++, () => taken.refused++))
  }
})

const fill = Effect.gen(function*() {
  const site = { ...Cluster.loopback, within: ["env", `NODE_OPTIONS=--max-old-space-size=${heapMegabytes}`] }
  const [node] = yield* Cluster.make([site])
  yield* Cluster.caughtUp([node])
  // With a TTL of a minute, the holder must renew its session on a full node, and a slow restart can cost its locks.
  const holder = yield* clientOf(node, minutes > 0 ? "1 minute" : "1 day")
  const locks = yield* Effect.promise(() =>
    Promise.all(Array.from({ length: oldHolders }, (_, at) => holder.acquire(`kept/${at}`)))
  )
  const taken: Taken = { held: 0, refused: 0, isOver: false }
  const filling = yield* Effect.forkScoped(Effect.scoped(Effect.gen(function*() {
    const client = yield* clientOf(node, "1 day")
    const all = Array.from({ length: lanes }, (_, at) => lane(client, taken, at))
    yield* Effect.all(all, { concurrency: "unbounded", discard: true })
  })))
  const residentMax = yield* watch(node, taken)
  const views = yield* Effect.promise(() => Promise.all(locks.map(({ name }) => holder.get(name))))
  const lost = locks.filter(({ signal }, at) => signal.aborted || views[at]!.holders.length === 0).length
  taken.isOver = true
  yield* Fiber.join(filling)
  yield* Effect.promise(() => Promise.all(locks.map((lock) => lock.release())))
  yield* Effect.promise(() => holder.acquire("after all", { wait: "30 seconds" }))
  return { ...taken, residentMax, lost }
})

const restarts = 2

/** Far longer than filling a node takes on a busy machine. */
const fillMillisMax = 300_000

/**
 * Keeps the node full for three equal periods, with a restart between them, and returns its peak resident memory. Dies
 * if the node exits by itself or does not fill up.
 */
const watch = Effect.fnUntraced(function*(node: TestNode, taken: Taken) {
  let residentMax = 0
  for (let period = 0; period <= restarts; period++) {
    const endsAt = nowMillis() + minutes * 60_000 / (restarts + 1)
    const refusedBefore = taken.refused
    for (let isFull = false; !isFull || nowMillis() < endsAt;) {
      yield* Effect.sleep("1 second")
      if (!node.isRunning()) return yield* Effect.die(new Error(`the node exited:\n${node.said().slice(-2_000)}`))
      if (nowMillis() > endsAt + fillMillisMax) return yield* Effect.die(new Error("the node was never full"))
      residentMax = Math.max(residentMax, residentBytes(node))
      const [used, max] = yield* Effect.all([metric(node, "state_bytes"), metric(node, "state_max_bytes")])
      isFull = used / max >= 0.95 && taken.refused > refusedBefore
    }
    if (period === restarts) break
    yield* Console.error(`The node is full with ${taken.held} locks: killing and restarting it`)
    yield* node.kill("SIGKILL")
    yield* node.start
    yield* Cluster.caughtUp([node])
  }
  return residentMax
})

it.live("A full node keeps the locks of earlier holders through two restarts", () =>
  Effect.gen(function*() {
    const { held, lost, refused, residentMax } = yield* fill
    yield* Console.log(`${held} locks acquired, ${refused} rejected, ${Math.round(residentMax / 2 ** 20)} MB resident`)
    assert.strictEqual(lost, 0)
  }), (minutes + 30) * 60_000)
