/**
 * An in-memory cluster for tests that use promises. Its clients are the real `holdfast/promise` clients, backed by the
 * real lock table, without a network.
 *
 * The cluster responds to every request immediately, regardless of the test's clock.
 */
/// <reference lib="esnext.disposable" />
import { Clock, Context, Effect, Layer, ManagedRuntime } from "effect"
import { checkOptions, clientOptionNames, ifValid } from "../../client/promise/ArgumentChecks.ts"
import { defaultEnvironment } from "../../client/promise/Environment.ts"
import { clientFromEngine } from "../../client/promise/PromiseClient.ts"
import type { ClientOptions } from "../../client/promise/PromiseClientOptions.ts"
import type { LockInfo } from "../../client/promise/ResultTypes.ts"
import { run } from "../../client/promise/RunPromise.ts"
import type { Client, HoldfastClient, LockMode } from "../../client/promise/Types.ts"
import { type ClientControls, MemoryCluster } from "../MemoryCluster.ts"
import { globalTimersClock } from "./GlobalTimersClock.ts"

/**
 * A client of an in-memory cluster. The program uses it like any other client, and the test injects faults.
 *
 * @example
 * ```ts
 * import type { Client } from "holdfast/promise"
 * import { createTestCluster, type TestClient } from "holdfast/promise/testing"
 *
 * const program = (locks: Client) => locks.withLock("report", ({ signal }) => new Promise((resolve) => {
 *   signal.addEventListener("abort", resolve)
 * }))
 *
 * await using cluster = createTestCluster()
 * const client: TestClient = await cluster.createClient()
 * const running = program(client).catch(String)
 * await cluster.until("report", ({ holders }) => holders.length === 1)
 * client.lose("report")
 * console.log(await running)
 * ```
 */
export interface TestClient extends Client {
  /**
   * Makes this client lose a lock: the cluster ends its session, and the client is notified immediately. Throws if the
   * client does not hold the lock.
   */
  lose(name: string): void
  /** Disconnects the client from all nodes until `reconnect`. Its locks are lost when their TTLs expire. */
  disconnect(): void
  /** Restores the client's connection. */
  reconnect(): void
  /**
   * Gives this client an access key with exactly these permissions, such as `acquire:jobs/*`. With no permissions, the
   * key behaves as if it had been revoked. Until the first call, the client has all permissions.
   */
  allow(...rights: ReadonlyArray<string>): void
}

/**
 * The state of a lock, including its waiters.
 *
 * @example
 * ```ts
 * import { createTestCluster, type TestLockInfo } from "holdfast/promise/testing"
 *
 * await using cluster = createTestCluster()
 * const client = await cluster.createClient({ label: "program" })
 * await client.acquire("report")
 * const { holders, queue }: TestLockInfo = await cluster.look("report")
 * console.log(holders.map(({ label }) => label), queue.length)
 * ```
 */
export interface TestLockInfo extends LockInfo {
  /** The waiters, in the order in which they get the lock. */
  readonly queue: ReadonlyArray<{
    /** The label of the waiter's client. */
    readonly label: string
    /** Distinguishes waiters within one client. */
    readonly owner: string
    /** The lock mode that the waiter requested. */
    readonly mode: LockMode
    /** Milliseconds spent waiting so far. */
    readonly waitedMs: number
  }>
}

/**
 * An in-memory cluster. `Calls` is the interface of its clients, so that a double need implement only `Client`.
 *
 * @example
 * ```ts
 * import { createTestCluster, type TestCluster } from "holdfast/promise/testing"
 *
 * const isHeld = async (cluster: TestCluster, name: string) => (await cluster.look(name)).holders.length > 0
 * await using cluster = createTestCluster()
 * const client = await cluster.createClient()
 * await client.withLock("report", async () => console.log(await isHeld(cluster, "report")))
 * ```
 */
export interface TestCluster<Calls extends Client = Client> extends AsyncDisposable {
  /**
   * Creates a client that acts as a separate process. It takes the same options as `createClient` from
   * `holdfast/promise`, so it can replace that function. `nodes`, `headers` and `key` are ignored, and `label` is empty
   * by default.
   */
  createClient(options?: Partial<ClientOptions>): Promise<Calls & TestClient>
  /** Reads the current state of a lock. */
  look(name: string): Promise<TestLockInfo>
  /** Waits until a lock's state satisfies the condition, and returns that state. */
  until(name: string, condition: (lock: TestLockInfo) => boolean): Promise<TestLockInfo>
  /** Closes all clients and discards all state. */
  close(): Promise<void>
}

/**
 * Creates an in-memory cluster that uses the current global timers. If the test has installed fake timers, leases and
 * waits expire when the test advances them.
 *
 * @example
 * ```ts
 * import { LockHeld } from "holdfast/promise"
 * import { createTestCluster } from "holdfast/promise/testing"
 *
 * await using cluster = createTestCluster()
 * const [client, other] = [await cluster.createClient(), await cluster.createClient({ label: "other" })]
 * await other.acquire("report")
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * console.log(failure instanceof LockHeld)
 * ```
 */
export const createTestCluster = (): TestCluster<HoldfastClient> => {
  const environment = Context.add(defaultEnvironment, Clock.Clock, globalTimersClock())
  const runtime = ManagedRuntime.make(Layer.provideMerge(MemoryCluster.layer, Layer.succeedContext(environment)))
  // Built synchronously in this environment, because fibers keep the scheduler that they start with.
  Effect.runSyncWith(environment)(runtime.contextEffect)
  const call = <A>(use: (cluster: MemoryCluster["Service"]) => Effect.Effect<A>): Promise<A> =>
    run(runtime, Effect.flatMap(MemoryCluster, use))
  const clients = new Map<Client, ClientControls>()
  const join = (controls: ClientControls): Promise<HoldfastClient & TestClient> =>
    clientFromEngine(() => controls.engine, environment).then((client) => {
      clients.set(client, controls)
      return Object.assign(client, faultsOf(controls))
    })
  // The test is over, so no time passes any more: work that ignores its signal must not keep the cluster open.
  const closeNow = ([client, { processPause }]: readonly [Client, ClientControls]): Promise<void> => {
    processPause.skipsSleeps = true
    return client.close()
  }
  const close = (): Promise<void> =>
    Promise.all([...clients].map(closeNow)).then(() => Effect.runPromiseWith(environment)(runtime.disposeEffect))
  return {
    createClient: (options = {}) =>
      ifValid(
        checkOptions(options, clientOptionNames),
        () => call(({ addClient }) => Effect.sync(() => addClient(options))).then(join)
      ),
    look: (name) => call(({ explain }) => explain(name)),
    until: (name, condition) => call(({ until }) => until(name, condition)),
    close,
    [Symbol.asyncDispose]: close
  }
}

const faultsOf = ({ held, key, connection }: ClientControls): Omit<TestClient, keyof Client> => ({
  lose: (name) => {
    if (!held.lose(name)) throw new Error(`this client holds no lock ${JSON.stringify(name)}`)
  },
  disconnect: () => connection.cut(),
  reconnect: () => {
    connection.isCut = false
  },
  allow: (...rights) => Effect.runSync(key.allow(rights))
})
