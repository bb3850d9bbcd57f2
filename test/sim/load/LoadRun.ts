/**
 * Runs the load of a scenario on complete nodes in virtual time, and returns what the clients have observed. A run is
 * deterministic, and its calls arrive at the same times whatever the size of the window. Only a holder that is a whole
 * period late skips a renewal.
 */
import { Array as Arr, Effect, Fiber, Logger, Random } from "effect"
import type { WindowSize } from "../../../src/node/admission/Window.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { SimClock } from "../nodes/SimClock.ts"
import { VirtualTime } from "../nodes/VirtualTime.ts"
import { type Failure, LoadClient, type Recorder } from "./LoadClient.ts"
import { LoadCluster } from "./LoadCluster.ts"
import { capacity, isOverload, type LoadScenario, requestsPerCall, warmUpMillis } from "./LoadScenario.ts"

export interface Call {
  readonly atMillis: number
  readonly millis: number
  readonly failure: Failure | null
}

export interface Observations {
  /** The calls of the load, including its renewals. */
  readonly calls: ReadonlyArray<Call>
  /** The opens of the sessions that the load renews throughout. */
  readonly opens: ReadonlyArray<Call>
  /** The calls, renewals and waits of clients that send few requests. */
  readonly bystanderCalls: ReadonlyArray<Call>
  readonly rejections: ReadonlyArray<number>
  /** When a request was last queued, or `-Infinity`. */
  readonly queuedAtMillis: number
  readonly elections: number
  /** When the last call ended. */
  readonly drainedAtMillis: number
  /** The counters of all nodes and flows after that. */
  readonly counters: ReadonlyArray<number>
}

export const runLoad = (scenario: LoadScenario, size: WindowSize): Effect.Effect<Observations> =>
  Effect.suspend(() => {
    const time = new VirtualTime()
    const fiber = new LoadRun(scenario, new LoadCluster(scenario, time)).run(size).pipe(
      Effect.scoped,
      Effect.provide([MemoryNetwork.layer, Logger.layer([])]),
      Random.withSeed(`seed ${scenario.seed}`),
      Effect.runForkWith(new SimClock(time).context)
    )
    const finished = Effect.promise(() => time.runUntil(() => fiber.pollUnsafe() !== undefined))
    return Effect.orDie(Effect.flatMap(finished, () => fiber.pollUnsafe()!))
  })

const bystanderTtlMillis = 5_000

class LoadRun {
  readonly #scenario: LoadScenario
  readonly #cluster: LoadCluster
  readonly #recorder: Recorder
  readonly #rng: Rng
  readonly #clients: Array<LoadClient> = []
  readonly #calls: Array<Call> = []
  readonly #opens: Array<Call> = []
  readonly #bystanderCalls: Array<Call> = []
  #hasDrained = false

  constructor(scenario: LoadScenario, cluster: LoadCluster) {
    this.#scenario = scenario
    this.#cluster = cluster
    const replyMillis = cluster.leaderBacklogMillis
    this.#recorder = { now: cluster.now, replyMillis, rejections: [], queuedAtMillis: -Infinity, lastId: 0 }
    this.#rng = new Rng(scenario.seed + 1).fork()
  }

  run(size: WindowSize) {
    return Effect.gen({ self: this }, function*() {
      const { clients: count, isSpread, resends } = this.#scenario
      yield* this.#cluster.start(size)
      const { nodes, now } = this.#cluster
      const terms = Effect.forEach(nodes, ({ node }) => Effect.map(node.status, ({ term }) => term))
      const firstTerm = Math.max(...yield* terms)
      const clients = Arr.makeBy(count, (at) => this.#connect(isSpread ? at + 1 : 0, resends))
      const watched = isOverload(this.#scenario) ? nodes : []
      const bystanders = yield* Effect.forkChild(Effect.forEach(watched, (_, at) => this.#bystanders(at), unbounded))
      yield* Effect.all([this.#sendCalls(clients), this.#sendRenewals(clients), this.#transfer()], unbounded)
      const drainedAtMillis = now()
      this.#hasDrained = true
      yield* Fiber.join(bystanders)
      const readings = yield* Effect.forEach(nodes, ({ node }) => node.readings)
      return {
        calls: this.#calls,
        opens: this.#opens,
        bystanderCalls: this.#bystanderCalls,
        rejections: this.#recorder.rejections,
        queuedAtMillis: this.#recorder.queuedAtMillis,
        elections: Math.max(...yield* terms) - firstTerm,
        drainedAtMillis,
        counters: [
          ...readings.flatMap(({ admission }) => [admission.inProgress, admission.queued]),
          ...this.#clients.flatMap(({ flow }) => [flow.queued, flow.queuedAcquires])
        ]
      } satisfies Observations
    })
  }

  #connect(at: number, resends: boolean): LoadClient {
    const { nodes } = this.#cluster
    const client = new LoadClient(nodes[at % nodes.length]!, this.#recorder, resends)
    this.#clients.push(client)
    return client
  }

  #transfer() {
    const { transferAtMillis } = this.#scenario
    if (transferAtMillis === undefined) return Effect.void
    const transfer = this.#cluster.nodes[0]!.node.administer({ _tag: "Transfer", to: null })
    return Effect.orDie(Effect.andThen(this.#sleepUntil(transferAtMillis), transfer))
  }

  #sendCalls(clients: ReadonlyArray<LoadClient>) {
    const { calls, load, loadMillis, renewalShare, utilization } = this.#scenario
    const requests = utilization * (1 - renewalShare) * capacity * loadMillis / 1_000
    const planned: Array<Effect.Effect<unknown>> = []
    for (let sent = 0; sent < requests;) {
      const [client, kind] = [clients[planned.length % clients.length]!, calls[planned.length % calls.length]!]
      const offset = load === "burst" ? 0 : (sent + this.#rng.next()) / requests * loadMillis
      const call = load === "sessions" ? this.#holdSession(client) : this.#record(client.call(kind), this.#calls)
      planned.push(Effect.andThen(this.#sleepUntil(warmUpMillis + offset), call))
      // A session costs its renewals too.
      sent += load === "sessions" ? 8 : requestsPerCall[kind]
    }
    return Effect.all(planned, unbounded)
  }

  /** Opens a session, and renews it until the load ends. */
  #holdSession(client: LoadClient) {
    const { loadMillis, renewalMillis } = this.#scenario
    const isOver = () => this.#cluster.now() >= warmUpMillis + loadMillis
    return Effect.ignore(
      Effect.flatMap(
        client.open(3 * renewalMillis),
        (session) => this.#repeat(client.renew(session), renewalMillis, isOver, this.#calls)
      )
    )
  }

  /** In the first period, the sessions are opened instead of renewed. */
  #sendRenewals(clients: ReadonlyArray<LoadClient>) {
    const { load, loadMillis, renewalMillis, renewalShare, utilization } = this.#scenario
    const count = Math.floor(utilization * renewalShare * capacity * renewalMillis / 1_000)
    const hold = Effect.fnUntraced({ self: this }, function*(this: LoadRun, at: number) {
      const [client, offset] = [clients[at % clients.length]!, renewalMillis * at / count]
      yield* this.#sleepUntil(warmUpMillis + offset)
      const session = yield* this.#observe(client.open(60_000), this.#opens)
      const first = renewalMillis + (load === "waves" ? 0 : offset)
      for (let due = first; due <= loadMillis; due += renewalMillis) {
        // Like a real client, the holder sends one late renewal after a stall, and not one for each missed period.
        if (warmUpMillis + due + renewalMillis <= this.#cluster.now()) continue
        yield* this.#sleepUntil(warmUpMillis + due)
        yield* this.#record(client.renew(session), this.#calls)
      }
    })
    return Effect.all(Arr.makeBy(count + 1, (at) => Effect.ignore(hold(at))), unbounded)
  }

  /** On one node: a holder, a waiter for its lock, and a client that takes a free lock every second. */
  #bystanders(at: number) {
    return Effect.gen({ self: this }, function*() {
      const [holder, waiter, caller] = [this.#connect(at, true), this.#connect(at, true), this.#connect(at, true)]
      const [held, waiting] = [yield* holder.open(bystanderTtlMillis), yield* waiter.open(bystanderTtlMillis)]
      const repeat = (call: () => Effect.Effect<unknown, Failure>, millis: number) =>
        this.#repeat(Effect.suspend(call), millis, () => this.#hasDrained, this.#bystanderCalls)
      yield* holder.acquire(held, held, 0)
      const granted = yield* Effect.forkChild(waiter.acquire(waiting, held, 300_000))
      yield* Effect.all([
        repeat(() => holder.renew(held), bystanderTtlMillis / 3),
        repeat(() => waiter.renew(waiting), bystanderTtlMillis / 3),
        repeat(() => caller.call("own session"), 1_000)
      ], unbounded)
      yield* this.#record(Effect.andThen(holder.end(held), Fiber.join(granted)), this.#bystanderCalls)
    })
  }

  #repeat(call: Effect.Effect<unknown, Failure>, millis: number, isOver: () => boolean, calls: Array<Call>) {
    return Effect.gen({ self: this }, function*() {
      for (let due = this.#cluster.now() + millis; true; due = Math.max(due + millis, this.#cluster.now())) {
        yield* this.#sleepUntil(due)
        if (isOver()) return
        yield* this.#record(call, calls)
      }
    })
  }

  #record(call: Effect.Effect<unknown, Failure>, calls: Array<Call>): Effect.Effect<void> {
    return Effect.ignore(this.#observe(call, calls))
  }

  #observe<A>(call: Effect.Effect<A, Failure>, calls: Array<Call>): Effect.Effect<A, Failure> {
    return Effect.suspend(() => {
      const atMillis = this.#cluster.now()
      const end = (failure: Failure | null) =>
        Effect.sync(() => calls.push({ atMillis, millis: this.#cluster.now() - atMillis, failure }))
      return call.pipe(Effect.tapError(end), Effect.tap(end(null)))
    })
  }

  #sleepUntil(millis: number): Effect.Effect<void> {
    return Effect.suspend(() => Effect.sleep(millis - this.#cluster.now()))
  }
}

const unbounded = { concurrency: "unbounded", discard: true } as const
