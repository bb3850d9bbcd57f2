/**
 * The measured code paths, each in real processes that run `src/`. A function is on a request's path if it is called
 * for at least half of the requests, and clearly less often while idle.
 */
import { Effect } from "effect"
import * as Child from "../../bench/lib/Child.ts"
import * as Holdfast from "../../test/e2e/harness/Holdfast.ts"
import { makeNodes, settled } from "../../test/e2e/harness/TestCluster.ts"
import type { TestNode } from "../../test/e2e/harness/TestNode.ts"
import { codePathOf, type Counter, makeCounter } from "./CallCounts.ts"

const acquires = 100
const renewals = 15
/** The client library's renewal interval for a one-second TTL. */
const renewalMillis = 333

/** Infrequent heartbeats, and election timeouts that a busy machine does not trigger. */
const quietFlags = ["--heartbeat-millis=500", "--election-millis-min=3000", "--election-millis-max=5000"]

const startNodes = Effect.fnUntraced(function*({ env }: Counter, size: number) {
  const within = ["env", ...Object.entries(env).map(([name, value]) => `${name}=${value}`)]
  const nodes = yield* makeNodes(size, quietFlags, () => within)
  // One at a time, because coverage counting slows down startup.
  yield* Effect.forEach(nodes, ({ start }) => start, { discard: true })
  return { nodes, ...yield* settled(nodes) }
})

const acquire = ({ httpPort }: TestNode, name: string) =>
  Effect.promise(async () => {
    const response = await fetch(`http://127.0.0.1:${httpPort}/v1/locks/${name}/acquire`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ ttlMs: 600_000 })
    })
    if (response.status !== 200) throw new Error(`an acquire returned ${response.status}: ${await response.text()}`)
    await response.text()
  })

/** Measures an HTTP acquire that is sent to a follower, if there is one. Functions are counted on all nodes. */
const acquireAt = (size: number) =>
  Effect.gen(function*() {
    const counter = yield* makeCounter
    const { followers, leader, nodes } = yield* startNodes(counter, size)
    const pids = nodes.map((node) => node.process().pid)
    const at = followers[0] ?? leader
    const ask = (round: string) =>
      Effect.forEach(Array.from({ length: acquires }), (_, count) => acquire(at, round + count))
    yield* ask("warm")
    yield* counter.take(pids)
    const [took] = yield* Effect.timed(ask("measured"))
    const calls = yield* counter.take(pids)
    yield* Effect.sleep(took)
    return codePathOf(calls, acquires / 2, yield* counter.take(pids))
  }).pipe(Effect.scoped)

const renewal = Effect.gen(function*() {
  const counter = yield* makeCounter
  const { leader } = yield* startNodes(counter, 1)
  const node = `127.0.0.1:${leader.rpcPort}`
  const holder = yield* Child.make(new URL("holder/main.ts", import.meta.url), [node], counter.env)
  const pids = [leader.process().pid, holder.pid]
  const during = Effect.andThen(Effect.sleep(renewals * renewalMillis), counter.take(pids))
  yield* counter.take(pids)
  const idle = yield* during
  yield* holder.ask({})
  yield* counter.take(pids)
  return codePathOf(yield* during, renewals / 2, idle)
}).pipe(Effect.scoped)

/** Measures `holdfast run` from process start to exit. */
const run = Effect.gen(function*() {
  const counter = yield* makeCounter
  const { leader } = yield* startNodes(counter, 1)
  const args = ["run", `--nodes=127.0.0.1:${leader.rpcPort}`, "measured", "--", "true"]
  const holdfast = yield* Holdfast.run(args, counter)
  const { code } = yield* holdfast.ended
  if (code !== 0) return yield* Effect.die(new Error(`holdfast run exited with ${code}: ${holdfast.stderr()}`))
  return codePathOf(counter.takeExited(holdfast.pid))
}).pipe(Effect.scoped)

export const measure = Effect.all({
  "an acquire at a follower": acquireAt(3),
  "an acquire at a single node": acquireAt(1),
  "a renewal by the client library": renewal,
  "holdfast run": run
})
