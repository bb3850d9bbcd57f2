/**
 * The situations of the client packages. Each runs on a new cluster, with the old and new packages at the same time.
 */
import { Array, Effect, Fiber, type Scope, Semaphore } from "effect"
import type { Run } from "../../test/support/adapters/Adapter.ts"
import type { Roles } from "../../test/support/Cluster.ts"
import type { Command } from "../../test/support/Process.ts"
import type * as HAProxy from "../../test/support/servers/HAProxy.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import type { Application } from "./Application.ts"
import type { Authentication } from "./Authentication.ts"
import { dropIPv6, dualStackName, withDualStackName } from "./DroppedIPv6.ts"

type Step<A = unknown> = Effect.Effect<A, never, Scope.Scope>

export interface Stage extends Roles {
  readonly nodes: ReadonlyArray<TestNode>
  /** Set if the situation requires a key. */
  readonly authentication: Authentication | undefined
  /** Runs a step in all applications concurrently. */
  readonly each: <A>(step: (application: Application) => Step<A>) => Step<ReadonlyArray<A>>
}

export interface Situation {
  /** The default is three. */
  readonly nodeCount?: number
  readonly requiresKey?: true
  /** Gives each application its own HAProxy instead of the nodes' addresses. */
  readonly balancer?: Omit<HAProxy.Options, "upstreams">
  /** The clients' environment variables. */
  readonly variables?: Readonly<Record<string, string>>
  /** A wrapper command that execs the clients' process. */
  readonly launcher?: Effect.Effect<Command, never, Scope.Scope>
  readonly run: (stage: Stage) => Step
}

/** Enough jobs to tell a failure rate of 10% from none. */
const manyJobs = 80
const fewJobs = 15

const jobsWithFrozen = (count: number): Situation["run"] =>
  Effect.fnUntraced(function*({ each, followers }) {
    for (const node of followers.slice(0, count)) yield* node.kill("SIGSTOP")
    yield* each((application) => application.runJobs(manyJobs))
  })

const jobs: Situation["run"] = ({ each }) => each((application) => application.runJobs(fewJobs))

const jobsWithoutIPv6 = Effect.fnUntraced(function*(application: Application) {
  application.host = dualStackName
  yield* dropIPv6(application.relays.map(({ port }) => port))
  yield* application.runJobs(manyJobs / 2)
})

const contend = (application: Application): Step => {
  const worker = Effect.flatMap(
    application.open,
    (client) => Effect.replicateEffect(application.record(application.cycle(client, 10_000, "shared")), 10)
  )
  return Effect.replicateEffect(worker, 4, { concurrency: "unbounded" })
}

/**
 * A client that has a connection and an idle session. After more calls, a client could count as busy and use shorter
 * timeouts, depending on the speed of the machine.
 */
const usedClient = (application: Application) =>
  Effect.tap(application.open, (client) => Effect.replicateEffect(application.cycle(client, 10_000), 2))

/** A serverless function is frozen between its calls, and a NAT forgets its connections meanwhile. */
const thaw = Effect.fnUntraced(function*(application: Application) {
  const client = yield* usedClient(application)
  for (let call = 0; call < 4; call++) {
    yield* application.adapter.signal("SIGSTOP")
    for (const relay of application.relays) relay.breakOpen("drop all")
    yield* Effect.sleep("2 seconds")
    yield* application.adapter.signal("SIGCONT")
    yield* application.record(application.cycle(client, 10_000))
  }
})

/** The nodes stop responding, and the caller cancels its acquire after 100 ms. */
const missDeadline = Effect.fnUntraced(function*(application: Application) {
  const client = yield* usedClient(application)
  for (const relay of application.relays) relay.hold("onward")
  const canceled = Effect.flatMap(application.start(client, 10_000), ({ cancel }) => Effect.delay(cancel, 100))
  yield* application.record(Effect.map(canceled, (error) => error === "cancelled" ? null : error ?? "granted"))
})

/** At a round trip of 160 ms, the caller cancels its acquire of a free lock after 30 ms, and then tries that lock. */
const retryCanceled = Effect.fnUntraced(function*(application: Application) {
  for (const relay of application.relays) relay.delayMillis = 80
  const client = yield* usedClient(application)
  for (const lock of Array.makeBy(8, (at) => `canceled/${at}`)) {
    yield* Effect.sleep(500)
    const canceled = Effect.flatMap(application.start(client, 10_000, lock), ({ abort }) => Effect.delay(abort, 30))
    yield* application.record(Effect.map(canceled, (error) => error === "cancelled" ? null : error))
    yield* application.record(application.cycle(client, 0, lock))
  }
})

/** The error of an acquire, or null as soon as it is granted. */
const outcomeOf = ({ events }: Run) =>
  Effect.map(events.next("granted", "done"), (outcome) => outcome.event === "done" ? outcome.error : null)

/** Acquires free locks at once, and releases them when all calls have a result. */
const burst = Effect.fnUntraced(function*(application: Application, count: number, waitMs: number) {
  const client = yield* usedClient(application)
  const granted: Array<Run> = []
  const record = (run: Run) =>
    application.record(Effect.tap(outcomeOf(run), (error) => Effect.sync(() => error ?? granted.push(run))))
  // A stopped process finds all calls in its input, however slowly they were written.
  yield* application.adapter.signal("SIGSTOP")
  const runs = yield* Effect.replicateEffect(application.start(client, waitMs), count)
  yield* application.adapter.signal("SIGCONT")
  yield* Effect.forEach(runs, record, { concurrency: "unbounded" })
  yield* Effect.forEach(granted, ({ finish }) => finish, { concurrency: "unbounded" })
}, Effect.scoped)

/** The applications take turns, so that the cluster has spare capacity. */
const bursts = (count: number, waitMs: number, roundTripMillis: number): Situation["run"] => ({ each }) => {
  const turns = Semaphore.makeUnsafe(1)
  return each((application) => {
    for (const relay of application.relays) relay.delayMillis = roundTripMillis / 2
    return turns.withPermit(burst(application, count, waitMs))
  })
}

/** Starts a client that holds a lock and also waits for it. Returns the step that awaits the rejection of its key. */
const startWaiter = Effect.fnUntraced(function*(application: Application, lock: string) {
  const client = yield* application.open
  yield* application.record(Effect.flatMap(application.start(client, 10_000, lock), outcomeOf))
  const waited = outcomeOf(yield* application.start(client, 20_000, lock))
  return application.record(Effect.map(waited, (error) => error === "unauthenticated" ? null : error ?? "granted"))
})

/** The key is revoked while clients wait. Their only other address is silent. */
const revokeKey: Situation["run"] = Effect.fnUntraced(function*({ authentication, each, leader }) {
  const rejections = yield* each(Effect.fnUntraced(function*(application) {
    yield* application.routeTo([leader.httpPort])
    application.relays.at(-1)!.hold("onward")
    return yield* Effect.all(Array.makeBy(5, (at) => startWaiter(application, `held/${at}`)))
  }))
  yield* Effect.delay(authentication!.revokeKey(leader), "2 seconds")
  yield* Effect.all(rejections.flat(), { concurrency: "unbounded" })
})

/** A client opens its spare connection after a random delay of up to 11 s. */
const settle = Effect.sleep("12 seconds")

const fillProxy = (application: Application): Step =>
  Effect.all([application.startHolders(10), settle, application.runJobs(5)])

const stayQuiet: Situation["run"] = Effect.fnUntraced(function*({ each }) {
  yield* each((application) => application.startHolders(40))
  yield* settle
  yield* each((application) => Effect.sync(() => application.resetConnections()))
  yield* Effect.sleep("15 seconds")
})

const shortTtlMs = 8_000

/** Each application has holders and a busy client. A lease that the fault costs has ended when this returns. */
const through = (fault: (stage: Stage) => Step): Situation["run"] =>
  Effect.fnUntraced(function*(stage) {
    yield* stage.each((application) => application.startHolders(5, shortTtlMs))
    const faulting = yield* Effect.forkScoped(Effect.all([Effect.sleep(500), fault(stage), Effect.sleep(shortTtlMs)]))
    yield* stage.each(Effect.fnUntraced(function*(application) {
      const client = yield* application.open
      while (faulting.pollUnsafe() === undefined) {
        yield* Effect.delay(application.record(application.cycle(client, 5_000)), 200)
      }
    }))
    yield* Fiber.join(faulting)
  })

export const situations = {
  "short-lived": { run: jobs },
  "contention": { run: ({ each }) => each(contend) },
  "no-upgrades": { balancer: { more: "http-request deny if { path /v1/stream }" }, run: jobs },
  "two-silent-nodes": { nodeCount: 5, run: jobsWithFrozen(2) },
  "frozen-behind-balancer": { balancer: { mode: "tcp", more: "balance random(1)" }, run: jobsWithFrozen(1) },
  "dropped-ipv6": { launcher: withDualStackName, run: ({ each }) => each(jobsWithoutIPv6) },
  "thawed-function": { run: ({ each }) => each(thaw) },
  "missed-deadline": { run: ({ each }) => each(missDeadline) },
  "canceled-at-distance": { nodeCount: 1, run: ({ each }) => each(retryCanceled) },
  "short-wait-burst": { run: bursts(1_000, 200, 0) },
  "first-distant-burst": { nodeCount: 1, run: bursts(100, 10_000, 250) },
  "revoked-key": { nodeCount: 1, requiresKey: true, run: revokeKey },
  "full-proxy": {
    balancer: { mode: "tcp", more: "maxconn 16" },
    variables: { HOLDFAST_SPARE: "false" },
    run: ({ each }) => each(fillProxy)
  },
  "quiet-fleet": { run: stayQuiet },
  "killed-leader": { run: through(({ leader }) => leader.kill("SIGKILL")) },
  "frozen-leader": { run: through(({ leader }) => leader.kill("SIGSTOP")) },
  // A node's launcher takes precedence over its release.
  "rolling-restart": { run: through(({ nodes }) => Effect.forEach(nodes, (node) => node.restartWith("current"))) }
} satisfies Record<string, Situation>
