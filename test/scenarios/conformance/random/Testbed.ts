/** The cluster that all random runs share, direct access to it, and the probes that measure its pauses. */
import { Array, Effect, Schedule, Semaphore } from "effect"
import assert from "node:assert/strict"
import type { LockView } from "../../../../src/api/LockEndpoints.ts"
import { loopback, make as makeNodes, settled } from "../../../support/Cluster.ts"
import { sourceLauncher } from "../../../support/Program.ts"
import { longTimeouts } from "../../../support/TestCluster.ts"
import { upstream } from "../Gateway.ts"
import { type Fields, fieldsOf } from "../GatewayRule.ts"
import { Disruptions } from "./Disruptions.ts"

export type Testbed = Effect.Success<ReturnType<typeof make>>

const probeIntervalMillis = 150

/** The preloaded module changes the source, so this node must not run from a bundle. */
const withTinyWindow = {
  ...loopback,
  launcher: sourceLauncher,
  within: ["env", `NODE_OPTIONS=--import=${new URL("../../../support/tinyWindow/main.ts", import.meta.url).href}`]
}

export const make = Effect.fnUntraced(function*(size: number, hasTinyWindow = false) {
  const site = hasTinyWindow ? withTinyWindow : loopback
  const { followers, leader } = yield* settled(yield* makeNodes(Array.replicate(site, size), longTimeouts))
  const nodes = yield* Effect.forEach([leader, ...followers], ({ httpPort }) => upstream("http", httpPort))
  /** Sends a request past the proxy, and returns null after a 404 or 409. A request without fields is a GET. */
  const send = (path: string, fields?: Fields, node = nodes[0]!): Effect.Effect<Fields | null> =>
    node.send(fields ? "POST" : "GET", path, { "content-type": "application/json" }, JSON.stringify(fields) ?? "").pipe(
      Effect.filterOrFail(({ status }) => status < 300 || status === 404 || status === 409, ({ body }) => body),
      Effect.retry({ schedule: Schedule.spaced(200), times: 100 }),
      Effect.map(({ body, status }) => status < 300 ? fieldsOf(body) : null),
      Effect.orDie
    )
  const list = (prefix: string) =>
    Effect.map(send(`/v1/locks?limit=1000&prefix=${encodeURIComponent(prefix)}`), (page) => {
      assert.ok(page?.["cursor"] === null, "the locks do not fit in one page")
      return page["locks"] as ReadonlyArray<LockView>
    })

  const pauses = new Disruptions()
  const { session } = (yield* send("/v1/sessions", { ttlMs: 3_600_000 }))!
  for (const node of nodes) {
    const commit = Effect.delay(send("/v1/sessions/renew", { session }, node), probeIntervalMillis)
    yield* Effect.forkScoped(Effect.forever(pauses.probe(commit, probeIntervalMillis)))
  }
  /** Delays new work while the machine is overloaded. Otherwise the clients' retries would sustain the overload. */
  const backpressure = Effect.suspend(() => Effect.sleep(Math.min(10_000, Math.max(0, pauses.lagMillis - 100) * 20)))
  return { admit: admission(pauses), backpressure, list, nodes, pauses, send }
})

/** Returns an effect that waits until the machine has capacity for another run, which then lasts for the scope. */
const admission = (pauses: Disruptions) => {
  const queue = Semaphore.makeUnsafe(1)
  let running = 0
  const capacity = Effect.gen(function*() {
    // The load of the previous run takes a few seconds to show.
    for (let idleSeconds = 0; idleSeconds < 6;) {
      if (running === 0) break
      yield* Effect.sleep(1_000)
      idleSeconds = pauses.lagMillis < 60 ? idleSeconds + 1 : 0
    }
    yield* Effect.acquireRelease(Effect.sync(() => (running += 1)), () => Effect.sync(() => (running -= 1)))
  })
  return queue.withPermit(capacity)
}
