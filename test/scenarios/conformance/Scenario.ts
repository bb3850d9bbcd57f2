/**
 * The shape of a conformance scenario, and the steps that scenarios share.
 *
 * Scenarios run on busy machines, so they assert order and counts, not durations. A lock that must survive has a long
 * TTL, and a lock that must be lost has a short one.
 */
import { Effect, type Scope, Semaphore } from "effect"
import assert from "node:assert/strict"
import type { Adapter, Client, Run, RunOptions, Spawn, Transport } from "../../support/adapters/Adapter.ts"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import { until } from "../../support/Until.ts"
import type { Cluster } from "./Cluster.ts"
import * as Gateway from "./Gateway.ts"
import * as Proxy from "./Proxy.ts"
import type { Workload } from "./Workload.ts"

export interface Context {
  readonly cluster: Cluster
  /** The client library under test, as `--client` names it. */
  readonly library: string
  readonly adapter: Adapter
  /** A second process of the same client library and account, with an identity token instead of an access key. */
  readonly workload: Workload
  readonly spawn: Spawn
  /** The transport that `adapter` must use. */
  readonly transport: Transport
  /** A client that is connected to all nodes. The scenarios of one client library share it. */
  readonly client: Client
  /** A lock name that no other scenario or client library uses. */
  readonly name: string
  /** The account of the client library under test, and the file that `HOLDFAST_KEY_FILE` names. */
  readonly account: { readonly name: string; readonly keyId: string; readonly keyFile: string }
}

export type Step<A = unknown> = Effect.Effect<A, never, Scope.Scope>

export type Scenario =
  & {
    readonly title: string
    readonly needs?: ReadonlyArray<Prerequisite>
    /** Set if the scenario applies to only one transport. With `http`, it must open its clients with `adapter`. */
    readonly transport?: Transport
    /** Runs for one client library at a time, because the scenario is heavy or measures the whole cluster. */
    readonly isSerial?: true
    /** Set if the nodes of an earlier release cannot pass the scenario. */
    readonly needsCurrentNodes?: true
    /** A client library to which the scenario does not apply. */
    readonly except?: string
  }
  & (
    | { readonly run: (context: Context) => Step }
    /** `prepare` runs for every client library, then `fault` runs once, and then each `verify`. */
    | {
      readonly prepare: (context: Context) => Step<{ readonly verify: Step }>
      readonly fault: (cluster: Cluster) => Step
    }
  )

/** Neither a renewal nor an expiry occurs during a scenario. */
export const endlessTtlMs = 600_000
const longTtlMs = 120_000
export const shortTtlMs = 5_000
/** For a lock that must be renewed during a scenario: the renewal is due after 6 seconds, and may take 10. */
export const renewedTtlMs = 18_000

type Options = Partial<RunOptions> & { readonly name: string }

/** Waits for the grant, and returns its token. */
export const granted = Effect.fnUntraced(function*(run: Run) {
  const outcome = yield* run.events.next("granted", "done")
  assert.ok(outcome.event === "granted", `expected a grant, got ${JSON.stringify(outcome)}`)
  return outcome.token
})

export const hold = Effect.fnUntraced(function*(client: Client, options: Options) {
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  return { ...run, token: yield* granted(run) }
})

/** Starts an acquire, and returns when the request is in the lock's queue. */
export const enqueue = Effect.fnUntraced(function*(cluster: Cluster, client: Client, options: Options) {
  const { queueLength: before } = yield* cluster.inspect(options.name)
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  yield* cluster.waitFor(options.name, "the waiter is queued", ({ queueLength }) => queueLength > before)
  return run
})

export const attempt = Effect.fnUntraced(function*(client: Client, options: Options) {
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  return { run, outcome: yield* run.events.next("granted", "done") }
})

export const unknownOutcomes: ReadonlySet<string | null> = new Set(["unavailable", "outcome-unknown", "no-leader"])

/** Returns the error of an acquire that must be rejected. It retries unknown outcomes, which a stall can cause. */
export const failure = Effect.fnUntraced(function*(client: Client, options: Options) {
  const { outcome } = yield* Effect.repeat(attempt(client, options), {
    while: ({ outcome }) => outcome.event === "done" && unknownOutcomes.has(outcome.error),
    times: 15
  })
  assert.ok(outcome.event === "done", `${options.name} was granted`)
  return outcome.error
})

export const finish = (run: Run) => Effect.map(run.finish, (error) => assert.equal(error, null))

export const cycle = (client: Client, options: Options) => Effect.flatMap(hold(client, options), finish)

export const eventually = (what: string, condition: () => boolean, millisMax?: number) =>
  Effect.orDie(until(what, Effect.sync(() => condition() || null), millisMax))

export const queueReaches = (cluster: Cluster, name: string, length: number) =>
  cluster.waitFor(name, `the queue length is ${length}`, ({ queueLength }) => queueLength === length)

/**
 * All gateways share this process. If dozens of clients connect at once on a busy machine, their handshakes time out,
 * and their retries add to the load.
 */
const warmUps = Semaphore.makeUnsafe(3)

/** A client whose handshakes have timed out tries the stream again within a minute. */
const warmUpMillisMax = 120_000

/** Takes locks until the gateway receives an acquire on the expected transport, because a stall can select HTTP. */
export const warmUp = ({ name, transport }: Context, client: Client, gateway: Gateway.Gateway) => {
  const isWarm = Effect.gen(function*() {
    yield* warmUps.withPermit(cycle(client, { name: `${name}/warm` }))
    return gateway.requests(/acquire/).at(-1)?.transport === transport || (yield* Effect.as(Effect.sleep(250), null))
  })
  return Effect.orDie(until(`the client uses ${transport}`, isWarm, warmUpMillisMax))
}

/** Returns a context whose client reaches the cluster only through a gateway. */
export const behindGateway = Effect.fnUntraced(function*(context: Context, options?: Gateway.Options) {
  const gateway = yield* Gateway.make(context.cluster, options)
  const client = yield* context.adapter.open([gateway.url])
  yield* warmUp(context, client, gateway)
  return { ...context, client, gateway }
})

/**
 * Returns a client of all nodes that can reach only the node at this position, until `admitOthers` has run. Otherwise a
 * client selects a random node, and might never meet the fault of a scenario.
 */
export const startingAt = Effect.fnUntraced(function*({ adapter, cluster }: Context, position: number) {
  const others = yield* Effect.forEach(cluster.nodes(), ({ httpPort }) => Proxy.faulty(httpPort))
  const proxy = others.splice(position, 1)[0]!
  yield* Effect.forEach(others, ({ refuse }) => refuse(true))
  const client = yield* adapter.open([proxy, ...others].map(({ url }) => url))
  return { client, proxy, admitOthers: Effect.forEach(others, ({ refuse }) => refuse(false)) }
})

/** Runs a scenario for all variants at once, each with its own lock name. */
export const forVariants =
  <A>(variants: ReadonlyArray<A>, run: (context: Context, variant: A) => Step) => (context: Context) =>
    Effect.forEach(
      variants,
      (variant) =>
        Effect.withSpan(run({ ...context, name: `${context.name}/${variant}` }, variant), `variant ${variant}`),
      { concurrency: "unbounded" }
    )

const failIfGranted = (run: Run) =>
  Effect.map(run.events.next("granted"), () => assert.fail("a waiter lost its place in the queue"))

export const lossReason = (run: Run) => Effect.map(run.events.next("lost"), ({ reason }) => reason)

/** Waits for the next renewal of a lock, and fails if the holder loses the lock instead. */
export const isRenewed = Effect.fnUntraced(function*(cluster: Cluster, name: string, holder: Run) {
  const lost = Effect.map(
    holder.events.next("lost"),
    ({ message, reason }) => assert.fail(`the holder lost its lock: ${reason}. ${message}`)
  )
  yield* Effect.raceFirst(cluster.waitForRenewal(name), lost)
  assert.ok(yield* holder.isHeld, "the holder has lost the lock")
})

/**
 * Takes and releases locks, and returns whether the client did so once without changing `usage`. On a busy machine the
 * healthy nodes are slow at times, so a correct client may also try the faulty one, but not for every lock.
 */
export const avoidsNode = Effect.fnUntraced(function*(client: Client, name: string, usage: () => number) {
  for (let count = 0; count < 8; count += 1) {
    const before = usage()
    const { outcome, run } = yield* attempt(client, { name: `${name}/${count}`, waitMs: 0 })
    if (outcome.event === "done") continue
    yield* finish(run)
    if (usage() === before) return true
  }
  return false
})

export const becomesFree = (cluster: Cluster, name: string) =>
  cluster.waitFor(name, "no holder or waiter is left", (state) => state.holders.length + state.queueLength === 0)

/** Checks that a client sends no request to a server whose certificate is valid for the address but is not trusted. */
export const rejectsImpostor = Effect.fnUntraced(function*({ adapter, name }: Context) {
  const { seen, url } = yield* Proxy.impostor
  const client = yield* adapter.open([url])
  const run = yield* client.run({ name: `${name}/impostor`, ttlMs: 60_000 })
  yield* eventually("the client disconnects repeatedly", () => seen.bytes > 0 || seen.closed >= 6)
  assert.equal(seen.bytes, 0, "the client sent a request to the impostor")
  assert.equal(yield* run.cancel, "cancelled")
})

/** Finishes the holder, and checks that the waiters then get the lock one at a time, in this order. */
export const handOver = Effect.fnUntraced(function*(
  { cluster, name }: Context,
  holder: Run & { readonly token: number },
  waiters: ReadonlyArray<Run>
) {
  let { token } = holder
  let current: Run = holder
  for (const [index, waiter] of waiters.entries()) {
    assert.ok(yield* current.isHeld, "the holder has lost the lock")
    for (const behind of waiters.slice(index)) assert.equal(behind.events.poll("granted"), undefined, "two holders")
    yield* finish(current)
    const next = yield* Effect.raceAllFirst([granted(waiter), ...waiters.slice(index + 1).map(failIfGranted)])
    assert.ok(next > token, `token ${next} follows ${token}`)
    assert.deepEqual((yield* cluster.inspect(name)).holders.map((held) => held.token), [next])
    token = next
    current = waiter
  }
  yield* finish(current)
  yield* becomesFree(cluster, name)
})
