/** Synchronous work under the locks of real nodes. Each test blocks this process once, under several clients. */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { type ClientOptions, createClient, type Lock, type LockOptions } from "../../../src/promise.ts"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { runSync } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { tempDir, TestCluster } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"

const ttl = 8_000

/** Blocks the event loop, and calls `step` ten times per second. */
const block = (millis: number, step = () => {}): void => {
  for (const end = performance.now() + millis; performance.now() < end; step()) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
  }
}

const urlsOf = (nodes: ReadonlyArray<TestNode>, scheme = "http") =>
  nodes.map(({ httpPort }) => `${scheme}://127.0.0.1:${httpPort}`)

const open = (options: ClientOptions) =>
  Effect.acquireRelease(
    Effect.promise(() => createClient({ ttl, ...options })),
    (client) => Effect.promise(() => client.close())
  )

const hold = (name: string, client: ClientOptions, options?: LockOptions) =>
  Effect.flatMap(open(client), (opened) => Effect.promise(() => opened.acquire(name, options)))

/** "held", or the reason and the cause of the loss. */
const fateOf = ({ signal }: Lock): string =>
  signal.aborted ? `${signal.reason.reason}: ${signal.reason.diagnosis.cause}` : "held"

const fatesOf = (locks: ReadonlyArray<Lock>) => Object.fromEntries(locks.map((lock) => [lock.name, fateOf(lock)]))

const command = (env: NodeJS.ProcessEnv, ...args: ReadonlyArray<string>): void => {
  const { status, stderr } = runSync(process.execPath, [launcher, ...args], { env })
  assert.strictEqual(status, 0, String(stderr))
}

layer(TestCluster.layerWith(3, []), { excludeTestServices: true, timeout: 90_000 })("Synchronous work", (it) => {
  it.effect("keeps its lock on every transport although the client's node hangs, unless the thread is off", () =>
    Effect.gen(function*() {
      const { followers: [hung, follower], leader } = yield* (yield* TestCluster).healed
      const all = [hung!, follower!, leader]
      const [rpc, http] = [{ nodes: Cluster.addressesOf(all) }, { nodes: urlsOf(all), nodesOrdered: true }]
      const locks = yield* Effect.all([
        hold("rpc", rpc),
        hold("stream", http),
        hold("http", { ...http, streaming: false }),
        hold("off", { ...rpc, renewalThread: false }),
        hold("computed headers", { ...http, headers: () => ({}) })
      ], { concurrency: "unbounded" })
      const customFetch = Layer.succeed(FetchHttpClient.Fetch, fetch)
      const context = yield* Layer.build(
        Layer.provide(LockClient.layerHttp({ nodes: urlsOf([leader]), ttl }), customFetch)
      )
      const custom = yield* Effect.provide(LockClient.use((client) => client.acquire("custom fetch")), context)
      yield* hung!.kill("SIGSTOP")
      block(1.5 * ttl)
      assert.deepStrictEqual(fatesOf(locks), {
        "rpc": "held",
        "stream": "held",
        "http": "held",
        "off": "expired: paused",
        "computed headers": "held"
      })
      assert.strictEqual(yield* custom.state, "held")
      yield* hung!.kill("SIGCONT")
      const observer = yield* open(rpc)
      for (const { name, token } of locks.slice(0, 3)) {
        assert.isTrue(yield* Effect.promise(() => observer.check(name, token)), name)
      }
    }))

  it.effect("keeps 1,000 sessions for 20 seconds, over RPC and over HTTP", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      yield* cluster.healed
      const locks: Array<Lock> = []
      for (const nodes of [Cluster.addressesOf(cluster.nodes), urlsOf(cluster.nodes)]) {
        const client = yield* open({ nodes, ttl: "15 seconds" })
        // A lock with a progress timeout has a session of its own.
        const acquire = (_: unknown, at: number) => client.acquire(`${nodes[0]} ${at}`, { progress: "1 hour" })
        locks.push(...yield* Effect.promise(() => Promise.all(Array.from({ length: 1_000 }, acquire))))
      }
      block(20_000)
      assert.deepStrictEqual(new Set(locks.map(fateOf)), new Set(["held"]))
    }))

  it.effect.runIf(process.platform === "linux")(
    "runs without a thread under a limit on the address space",
    () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        yield* cluster.healed
        const program = `
        const { createClient } = await import(${JSON.stringify(import.meta.resolve("../../../src/promise.ts"))})
        await using client = await createClient({ nodes: ${JSON.stringify(Cluster.addressesOf(cluster.nodes))} })
        await client.withLock("limited", () => new Promise((resolve) => setTimeout(resolve, 500)))`
        const script = `ulimit -c 0; ulimit -v 2000000; exec "$0" --input-type=module -e "$1"`
        const { status, stderr } = runSync("sh", ["-c", script, process.execPath, program], {})
        assert.strictEqual(status, 0, String(stderr))
        assert.include(String(stderr), "ulimit -v")
      })
  )

  it.effect("keeps its lock if it blocks at once, and the leader is killed", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      const { leader } = yield* cluster.healed
      const client = yield* open({ nodes: Cluster.addressesOf(cluster.nodes) })
      const work = () => {
        process.kill(leader.process().pid, "SIGKILL")
        block(1.5 * ttl)
        return "done"
      }
      assert.strictEqual(yield* Effect.promise(() => client.withLock("at once", work)), "done")
    }))

  it.effect("sees a force-release, its maximum hold and its progress timeout, and keeps its other locks", () =>
    Effect.gen(function*() {
      const cluster = yield* TestCluster
      yield* cluster.healed
      const nodes = Cluster.addressesOf(cluster.nodes)
      const client = yield* open({ nodes })
      const acquire = (name: string, options?: LockOptions) => Effect.promise(() => client.acquire(name, options))
      const [beating, freed, ...others] = yield* Effect.all([
        acquire("beating", { progress: 5_000 }),
        acquire("freed"),
        hold("freed over HTTP", { nodes: urlsOf(cluster.nodes) }),
        acquire("sibling"),
        acquire("limited", { maxHold: ttl }),
        acquire("stalled", { progress: 1_000 })
      ])
      for (const name of ["freed", "freed over HTTP"]) {
        command({ HOLDFAST_NODES: nodes.join() }, "free", name, "--now", "--yes")
        beating.beat()
      }
      block(1.5 * ttl, beating.beat)
      assert.deepStrictEqual(fatesOf([beating, freed, ...others]), {
        "beating": "held",
        "freed": "freed: force-released",
        "freed over HTTP": "freed: force-released",
        "sibling": "held",
        "limited": "max-hold: max-hold",
        "stalled": "no-progress: paused"
      })
    }))

  it.effect("keeps its lock with an access key, and loses it if the key is revoked", () =>
    Effect.gen(function*() {
      const keyFile = join(yield* tempDir, "cluster.pem")
      writeFileSync(keyFile, format([newKey([])]), { mode: 0o600 })
      const { nodes } = yield* Cluster.start({
        releases: ["current", "current"],
        flags: [`--cluster-key-file=${keyFile}`]
      })
      const [rpc, urls] = [Cluster.addressesOf(nodes), urlsOf(nodes, "https")]
      const env = { HOLDFAST_NODES: rpc.join(), HOLDFAST_CLUSTER_KEY_FILE: keyFile }
      const keyOf = (account: string) =>
        Effect.map(runToEnd(["key", "new", account, "--allow=acquire:*"], { env }), ({ stdout }) => stdout.trim())
      const [key, revoked] = [yield* keyOf("worker"), yield* keyOf("retired")]
      const locks = yield* Effect.all([
        hold("rpc", { nodes: rpc, key }),
        hold("http", { nodes: urls, key: () => key }),
        hold("revoked rpc", { nodes: rpc, key: revoked }),
        hold("revoked http", { nodes: urls, key: revoked })
      ], { concurrency: "unbounded" })
      command(env, "key", "revoke", "retired")
      block(1.5 * ttl)
      assert.deepStrictEqual(fatesOf(locks), {
        "rpc": "held",
        "http": "held",
        "revoked rpc": "expired: credentials",
        "revoked http": "expired: credentials"
      })
    }))
})
