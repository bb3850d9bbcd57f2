/**
 * The client library against three real processes that are killed and frozen. Callers continue without errors, hold the
 * lock one at a time, and receive increasing tokens.
 */
import { assert, layer } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { type Client, createClient, Unavailable } from "../../../src/promise.ts"
import { holdfast } from "../../cli/support/running.ts"
import { TestCluster } from "../../support/TestCluster.ts"

/** The protected resource. It tracks its current users and records every token. */
class Resource {
  inside = 0
  together = 0
  readonly tokens: Array<number> = []

  async use(token: number): Promise<void> {
    this.inside += 1
    this.together = Math.max(this.together, this.inside)
    this.tokens.push(token)
    await new Promise((resolve) => setTimeout(resolve, 2))
    this.inside -= 1
  }
}

/** Uses the resource under the lock repeatedly, until the test stops it. */
const work = async (client: Client, resource: Resource, isOver: () => boolean): Promise<void> => {
  if (isOver()) return undefined
  await client.withLock("resource", ({ token }) => resource.use(token))
  return work(client, resource, isOver)
}

const untilUsed = (resource: Resource, times: number) =>
  Effect.suspend(() => Effect.succeed(resource.tokens.length)).pipe(
    Effect.delay("20 millis"),
    Effect.repeat({ until: (used) => used >= times }),
    Effect.timeout("60 seconds"),
    Effect.orDie
  )

layer(TestCluster.layerWith(3, []), { excludeTestServices: true, timeout: 90_000 })("A client of three nodes", (it) => {
  it.effect("clients keep working when the leader is killed and its successor is frozen", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { leader } = yield* cluster.healed
      const nodes = cluster.nodes.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`)
      const urls = cluster.nodes.map(({ httpPort }) => `http://127.0.0.1:${httpPort}`)
      const options = [{ nodes }, { nodes }, { nodes: urls }, { nodes: urls, streaming: false }]
      const clients = yield* Effect.promise(() =>
        Promise.all(options.map((some) => createClient({ ...some, ttl: "30 seconds" })))
      )
      const resource = new Resource()
      let isOver = false
      const working = Promise.all(clients.map((client) => work(client, resource, () => isOver)))
      yield* untilUsed(resource, 20)
      yield* leader.kill("SIGKILL")
      yield* untilUsed(resource, resource.tokens.length + 20)
      const { leader: next } = yield* cluster.healed
      yield* next.kill("SIGSTOP")
      yield* untilUsed(resource, resource.tokens.length + 20)
      yield* next.kill("SIGCONT")
      isOver = true
      yield* Effect.promise(() => working)
      assert.strictEqual(resource.together, 1)
      assert.deepStrictEqual(resource.tokens, [...new Set(resource.tokens)].toSorted((one, other) => one - other))
      yield* Effect.promise(() => Promise.all(clients.map((client) => client.close())))
    }))

  it.effect("an acquire fails at its deadline if no node responds, and succeeds when the nodes return", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      yield* cluster.healed
      const nodes = cluster.nodes.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`)
      const client = yield* Effect.promise(() => createClient({ nodes, ttl: "60 seconds" }))
      const lock = yield* Effect.promise(() => client.acquire("held"))
      yield* Effect.forEach(cluster.nodes, (node) => node.kill("SIGKILL"), { concurrency: "unbounded" })
      const rejected = client.acquire("other", { wait: "1 second" }).catch((error: unknown) => error)
      assert.instanceOf(yield* Effect.promise(() => rejected), Unavailable)
      yield* cluster.healed
      const other = yield* Effect.promise(() => client.acquire("other", { wait: "30 seconds" }))
      lock.assertHeld()
      assert.isAbove(other.token, lock.token)
      yield* Effect.promise(() => client.close())
    }))

  it.effect("`holdfast acquire` keeps waiting when the node that received its request is killed", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { leader } = yield* cluster.healed
      const [first, ...others] = cluster.nodes.toSorted((one) => one === leader ? 1 : -1)
      const nodes = `--nodes=${[first!, ...others].map(({ rpcPort }) => `127.0.0.1:${rpcPort}`).join()}`
      const held = yield* holdfast("acquire", "scripted", "--ttl=1m", "--json", nodes)
      const { session, token } = JSON.parse(held.stdout)
      const waiting = yield* Effect.forkChild(holdfast("acquire", "scripted", "--wait=50s", "--ttl=1m", nodes))
      const seen = holdfast("explain", "scripted", "--json", nodes)
      yield* Effect.repeat(seen, { until: ({ stdout }) => JSON.parse(stdout).queueLength === 1 })
      yield* first!.kill("SIGKILL")
      yield* Effect.sleep("500 millis")
      const released = yield* holdfast("release", "scripted", `--session=${session}`, `--token=${token}`, nodes)
      assert.strictEqual(released.code, 0, released.stderr)
      const { code, stderr } = yield* Fiber.join(waiting)
      assert.strictEqual(code, 0, stderr)
    }))
})
