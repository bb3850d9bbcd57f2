/**
 * `npm run bench -- full --minutes 10` tests a node at its memory quota. A client without limits keeps acquiring locks
 * with long names and values on a node with a small heap, which is killed and restarted twice. The test fails if an
 * earlier holder loses its lock, if capacity does not return after the client exits, or if the node exits.
 */
import { Console, Effect, Fiber } from "effect"
import { Command, Flag } from "effect/cli"
import { createClient } from "../../src/promise.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { nowMillis } from "../lib/Now.ts"
import { metric, residentBytes } from "../scale/NodeProbe.ts"

const flags = {
  minutes: Flag.Finite("minutes").pipe(
    Flag.filter((minutes) => minutes >= 0, () => "0 or more"),
    Flag.withDescription("Minimum duration in minutes (default 10); with 0, the result does not depend on timing"),
    Flag.withDefault(10)
  ),
  heap: Flag.Int("heap").pipe(
    Flag.filter((megabytes) => megabytes >= 200, () => "at least 200"),
    Flag.withDescription("The node's heap limit, in MB (default 400)"),
    Flag.withDefault(400)
  )
}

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

const fill = Effect.fnUntraced(function*(minutes: number, heap: number) {
  const site = { ...Cluster.loopback, within: ["env", `NODE_OPTIONS=--max-old-space-size=${heap}`] }
  const [node] = yield* Cluster.make([site])
  yield* Cluster.caughtUp([node!])
  // With a TTL of a minute, the holder must renew its session on a full node, and a slow restart can cost its locks.
  const holder = yield* clientOf(node!, minutes > 0 ? "1 minute" : "1 day")
  const locks = yield* Effect.promise(() =>
    Promise.all(Array.from({ length: oldHolders }, (_, at) => holder.acquire(`kept/${at}`)))
  )
  const taken: Taken = { held: 0, refused: 0, isOver: false }
  const filling = yield* Effect.forkScoped(Effect.scoped(Effect.gen(function*() {
    const client = yield* clientOf(node!, "1 day")
    const all = Array.from({ length: lanes }, (_, at) => lane(client, taken, at))
    yield* Effect.all(all, { concurrency: "unbounded", discard: true })
  })))
  const residentMax = yield* watch(node!, minutes, taken)
  const views = yield* Effect.promise(() => Promise.all(locks.map(({ name }) => holder.get(name))))
  const lost = locks.filter(({ signal }, at) => signal.aborted || views[at]!.holders.length === 0).length
  taken.isOver = true
  yield* Fiber.join(filling)
  yield* Effect.promise(() => Promise.all(locks.map((lock) => lock.release())))
  yield* Effect.promise(() => holder.acquire("after all", { wait: "30 seconds" }))
  return { ...taken, residentMax, lost }
}, Effect.scoped)

const restarts = 2

/** Far longer than filling a node takes on a busy machine. */
const fillMillisMax = 300_000

/**
 * Keeps the node full for three equal periods, with a restart between them, and returns its peak resident memory. Dies
 * if the node exits by itself or does not fill up.
 */
const watch = Effect.fnUntraced(function*(node: TestNode, minutes: number, taken: Taken) {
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

export const full = Command.make("full", flags, ({ heap, minutes }) =>
  Effect.gen(function*() {
    const { held, lost, refused, residentMax } = yield* fill(minutes, heap)
    yield* Console.log([
      `A full node with a heap of ${heap} MB, killed and restarted twice`,
      `locks acquired by the client without limits: ${held}; rejected: ${refused}`,
      `peak resident memory of the node: ${(residentMax / 2 ** 20).toFixed(0)} MB`,
      `locks lost by earlier holders: ${lost} of ${oldHolders}`
    ].join("\n"))
    if (lost > 0) process.exitCode = 1
  })).pipe(Command.withDescription("Fill a node to its memory quota, and check that it keeps serving"))
