/**
 * A cluster in memory for tests that are written with promises. Its clients are those of `holdfast/promise`, with the
 * real lock table behind them, and without a network.
 *
 * It answers each request at once, whatever the clock of the test does.
 */
/// <reference lib="esnext.disposable" />
import { Clock, Context, Effect, Layer, ManagedRuntime } from "effect"
import { checkOptions, clientOptionNames, ifValid } from "../../client/promise/ArgumentChecks.ts"
import { defaultEnvironment } from "../../client/promise/Environment.ts"
import { clientOver } from "../../client/promise/PromiseClient.ts"
import type { ClientOptions } from "../../client/promise/PromiseClientOptions.ts"
import type { LockInfo } from "../../client/promise/ReadTypes.ts"
import { run } from "../../client/promise/RunPromise.ts"
import type { Client, LockMode } from "../../client/promise/Types.ts"
import { MemoryCluster, type Seat } from "../MemoryCluster.ts"
import { globalTimersClock } from "./GlobalTimersClock.ts"

/**
 * A client of a cluster in memory. The program uses it as any other client, and the test disturbs it.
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
   * Takes a lock away that this client holds: the cluster ends its session, and the client learns of it at once. Throws
   * if the client does not hold the lock.
   */
  lose(name: string): void
  /** Cuts the client off from all nodes, until `reconnect`. Its locks are lost when their TTLs have run. */
  disconnect(): void
  /** Lets the client reach the nodes again. */
  reconnect(): void
  /**
   * From now on this client has an access key with exactly these rights, such as `acquire:jobs/*`. Without any right
   * the key is not valid, as if it had been revoked. Until the first call the client may do everything.
   */
  allow(...rights: ReadonlyArray<string>): void
}

/**
 * The state of a lock, with those who wait for it.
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
  /** Those who wait, in the order in which they get the lock. */
  readonly queue: ReadonlyArray<{
    /** The label of its client. */
    readonly label: string
    /** Tells those who wait in one client apart. */
    readonly owner: string
    /** How it wants to hold the lock. */
    readonly mode: LockMode
    /** Milliseconds that it has waited. */
    readonly waitedMs: number
  }>
}

/**
 * A cluster in memory.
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
export interface TestCluster extends AsyncDisposable {
  /**
   * A client as of another process. It takes the options of `createClient` of `holdfast/promise`, so it can stand in
   * for that function; `nodes`, `headers` and `key` do nothing here. Without a `label` there is none.
   */
  createClient(options?: Partial<ClientOptions>): Promise<TestClient>
  /** The present state of a lock. */
  look(name: string): Promise<TestLockInfo>
  /** Waits until the condition is true of a lock, and returns its state then. */
  until(name: string, condition: (lock: TestLockInfo) => boolean): Promise<TestLockInfo>
  /** Closes all clients, and forgets everything. */
  close(): Promise<void>
}

/**
 * Makes a cluster in memory. Its time is that of the timers that are there now: if the test has put fake ones in their
 * place, leases and waits end when the test lets time pass.
 *
 * @example
 * ```ts
 * import { LockHeld } from "holdfast/promise"
 * import { createTestCluster } from "holdfast/promise/testing"
 *
 * await using cluster = createTestCluster()
 * const [client, other] = [await cluster.createClient(), await cluster.createClient({ label: "other" })]
 * await other.acquire("report")
 * const refused: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * console.log(refused instanceof LockHeld)
 * ```
 */
export const createTestCluster = (): TestCluster => {
  const around = Context.add(defaultEnvironment, Clock.Clock, globalTimersClock())
  const runtime = ManagedRuntime.make(Layer.provideMerge(MemoryCluster.layer, Layer.succeedContext(around)))
  // Within it from the start: fibers keep the scheduler that they begin with.
  Effect.runSyncWith(around)(runtime.contextEffect)
  const ask = <A>(question: (cluster: MemoryCluster["Service"]) => Effect.Effect<A>): Promise<A> =>
    run(runtime, Effect.flatMap(MemoryCluster, question), undefined)
  const clients = new Map<Client, Seat>()
  const join = (seat: Seat): Promise<TestClient> =>
    clientOver(() => seat.engine, around).then((client) => {
      clients.set(client, seat)
      return Object.assign(client, disturbing(seat))
    })
  // The test is over, so no time passes any more: work that ignores its signal must not keep the cluster open.
  const closeNow = ([client, { standstill }]: readonly [Client, Seat]): Promise<void> => {
    standstill.end()
    return client.close()
  }
  const close = (): Promise<void> =>
    Promise.all([...clients].map(closeNow)).then(() => Effect.runPromiseWith(around)(runtime.disposeEffect))
  return {
    createClient: (options = {}) =>
      ifValid(
        checkOptions(options, clientOptionNames),
        () => ask(({ seat }) => Effect.sync(() => seat(options))).then(join)
      ),
    look: (name) => ask(({ explain }) => explain(name)),
    until: (name, condition) => ask(({ until }) => until(name, condition)),
    close,
    [Symbol.asyncDispose]: close
  }
}

const disturbing = ({ held, key, wire }: Seat): Omit<TestClient, keyof Client> => ({
  lose: (name) => {
    if (!held.lose(name)) throw new Error(`this client holds no lock ${JSON.stringify(name)}`)
  },
  disconnect: () => wire.cut(),
  reconnect: () => {
    wire.isCut = false
  },
  allow: (...rights) => Effect.runSync(key.allow(rights))
})
