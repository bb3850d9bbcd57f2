/**
 * Runs the applications of `docs/develop/frameworks.md` with the real frameworks, in several processes, and checks what
 * the page says about contention, a lost lock, SIGTERM, an exception and an outage. `test/frameworks.test.ts` compares
 * the page with their source.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Layer, Semaphore } from "effect"
import { request } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, type Process } from "../../support/Process.ts"
import { isInstalled, PostgreSqlServer } from "../../support/servers/PostgreSqlServer.ts"
import { redisPrograms, startRedis } from "../../support/servers/RedisServer.ts"
import { untilResult } from "../../support/Until.ts"
import { oneNode } from "../Clusters.ts"
import { blockOf } from "../manual/Pages.ts"
import { Applications } from "./Applications.ts"
import { deploy, outputOf, terminate, untilAborted, untilLogs } from "./Deployment.ts"
import { assertSerializes, startServer } from "./HttpServers.ts"
import { assertOutlastsTtl, forceRelease, tokensOf, untilFree, untilQueued } from "./Locks.ts"
import { duringOutage, Node } from "./Node.ts"
import { assertShutsDown, assertSurvivesFaults, schedulers } from "./Schedulers.ts"
import { Workerd } from "./Workerd.ts"

const queueWorkers = Effect.gen(function*() {
  const redis = yield* startRedis()
  const { launch, task, tasksOf } = yield* deploy({ REDIS_URL: `redis://127.0.0.1:${redis.port}` })
  const workers = [yield* launch("node", "bullmq/worker.js"), yield* launch("node", "bullmq/worker.js")]
  assert.strictEqual((yield* finish(yield* launch("node", "bullmq/producer.js", "ann", "ann", "bob"))).code, 0)
  const delayed = redis.command("ZRANGE", "bull:sync:delayed", "0", "-1", "WITHSCORES")
  const untilPostponed = Effect.flatMap(delayed, (old) => untilResult(delayed, (now) => now !== "" && now !== old))

  const first = yield* task("ann", 1)
  yield* (yield* task("bob", 1)).finish
  yield* untilPostponed
  assert.lengthOf(tasksOf("ann"), 1)
  yield* forceRelease("customers/ann")
  yield* untilAborted(first)

  const second = yield* task("ann", 2)
  yield* second.replica.kill("SIGTERM")
  yield* untilPostponed
  yield* assertOutlastsTtl("customers/ann", second.token)
  assert.isFalse(second.isAborted())
  yield* second.finish
  assert.strictEqual((yield* second.replica.ended).code, 0)

  const third = yield* task("ann", 3)
  assert.strictEqual(third.replica, workers.find((worker) => worker !== second.replica))
  yield* third.finish
  yield* untilResult(redis.command("ZCARD", "bull:sync:completed"), (count) => count === "3")
})

const queueFaults = Effect.gen(function*() {
  const redis = yield* startRedis()
  const { launch, task } = yield* deploy({ REDIS_URL: `redis://127.0.0.1:${redis.port}` })
  const add = (customer: string) => Effect.flatMap(launch("node", "bullmq/producer.js", customer), finish)
  const untilAtLeast = (min: number, ...command: ReadonlyArray<string>) =>
    untilResult(Effect.delay(redis.command(...command), "500 millis"), (count) => Number(count) >= min)
  yield* launch("node", "bullmq/worker.js")

  yield* add("ann")
  const running = yield* task("ann", 1)
  // The field `ats` counts the starts of the second job, which has two attempts.
  yield* duringOutage(Effect.all([add("bob"), untilAborted(running), untilAtLeast(3, "HGET", "bull:sync:2", "ats")]))
  yield* (yield* task("ann", 2)).finish
  yield* (yield* task("bob", 1)).finish
  yield* untilAtLeast(2, "ZCARD", "bull:sync:completed")

  yield* add("eve")
  for (const attempt of [1, 2]) yield* (yield* task("eve", attempt)).fail
  yield* untilAtLeast(1, "ZCARD", "bull:sync:failed")
  assert.strictEqual(yield* redis.command("ZRANGE", "bull:sync:failed", "0", "-1"), "3")
})

const nextRoute = Effect.gen(function*() {
  yield* assertSerializes(yield* deploy(), (port) => ["next", "start", "next", "-H", "127.0.0.1", `--port=${port}`])
})

const nestController = Effect.gen(function*() {
  yield* assertSerializes(yield* deploy({ SCHEDULE: "0 0 29 2 *" }), (port) => ["node", "nest/main.js", String(port)])
})

const lambdaHandler = Effect.gen(function*() {
  const { launch, task } = yield* deploy()
  const instance = launch("node", "lambda/runtime.js")
  const [idle, working, killed] = [yield* instance, yield* instance, yield* instance]
  const invoke = ({ write }: Process, customer: string, timeoutMillis = 300_000) =>
    write(`${JSON.stringify({ event: { customer }, timeoutMillis })}\n`)

  yield* invoke(idle, "ann")
  yield* (yield* task("ann", 1)).finish
  yield* untilLogs(idle, /^done\n/)
  assert.isEmpty(yield* tokensOf("customers/ann"))
  yield* idle.kill("SIGSTOP")
  for (const [replica, customer, signal] of [[working, "bob", "SIGSTOP"], [killed, "eve", "SIGTERM"]] as const) {
    yield* invoke(replica, customer)
    yield* task(customer, 1)
    yield* replica.kill(signal)
  }
  // The session of the idle instance is older, so it has expired too.
  yield* Effect.forEach(["customers/bob", "customers/eve"], untilFree)

  yield* invoke(idle, "bob")
  yield* idle.kill("SIGCONT")
  const next = yield* task("bob", 2)
  yield* working.kill("SIGCONT")
  yield* untilLogs(working, /^LockLost/)
  yield* next.finish
  yield* untilLogs(idle, /^done\ndone\n/)

  yield* invoke(idle, "ann", 3_000)
  yield* untilLogs(idle, /^TimeoutError/m)
  yield* untilFree("customers/ann")

  yield* invoke(idle, "joe")
  yield* task("joe", 1)
  yield* duringOutage(Effect.all([
    invoke(working, "joe", 3_000),
    untilLogs(working, /^TimeoutError/m),
    untilLogs(idle, /^LockLost/m)
  ]))
  yield* invoke(idle, "sue")
  yield* (yield* task("sue", 1)).fail
  yield* untilLogs(idle, /sue has failed/)
  yield* untilFree("customers/sue")
})

const migrations = Effect.gen(function*() {
  const { host, sql } = yield* PostgreSqlServer
  const { launch, task, tasksOf } = yield* deploy({ DATABASE_URL: `postgresql://postgres@/postgres?host=${host}` })
  const migrateWith = (variable: string) => launch("sh", "-c", `exec env ${variable} ${blockOf("develop/frameworks")}`)
  const migrate = migrateWith("")
  const untilBackends = (condition: string, count: number) =>
    untilResult(
      sql(`SELECT count(*) FROM pg_stat_activity WHERE ${condition}`),
      ({ stdout }) => stdout === `${count}\n`
    )

  // A statement outlives its client, and the tool's lock keeps the next replica out meanwhile.
  const [stopped, isSleeping] = [yield* migrateWith("HAS_SLOW_STATEMENT=1"), "wait_event = 'PgSleep'"]
  yield* untilBackends(isSleeping, 1)
  yield* terminate(stopped)
  const early = yield* migrate
  yield* untilLogs(early, /Another migration is already running/)
  assert.strictEqual((yield* early.ended).code, 1)
  yield* sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${isSleeping}`)
  yield* untilBackends(isSleeping, 0)

  yield* migrate
  const first = yield* task("migration", 1)
  yield* forceRelease("migrations")
  assert.strictEqual((yield* first.replica.ended).code, 74)

  const replicas = yield* Effect.replicateEffect(migrate, 5)
  const second = yield* task("migration", 2)
  yield* untilQueued("migrations", 4)
  assert.notStrictEqual((yield* terminate(second.replica)).code, 0)

  const third = yield* task("migration", 3)
  yield* third.fail
  assert.strictEqual((yield* third.replica.ended).code, 1)
  const fourth = yield* task("migration", 4)
  assert.strictEqual((yield* duringOutage(fourth.replica.ended)).code, 74)

  yield* (yield* task("migration", 5)).finish
  const failed = new Set([first, second, third, fourth].map(({ replica }) => replica))
  for (const replica of replicas.filter((one) => !failed.has(one))) {
    assert.strictEqual((yield* replica.ended).code, 0, outputOf(replica))
  }
  assert.lengthOf(tasksOf("migration"), 5)
  assert.strictEqual((yield* sql("SELECT name FROM pgmigrations")).stdout, "1_create_customers\n")
}).pipe(Effect.provide(PostgreSqlServer.layer))

const rateLimit = Effect.gen(function*() {
  const { launch, task, tasksOf } = yield* deploy()
  const [stopped, other] = [yield* launch("node", "rate/main.js"), yield* launch("node", "rate/main.js")]

  yield* stopped.write("slow\n".repeat(4))
  yield* task("slow", 4)
  yield* stopped.write("stuck\n")
  const stuck = yield* task("stuck", 1)
  yield* other.write("waiting\n".repeat(2))
  yield* untilQueued("geocoder", 2)
  yield* forceRelease("geocoder")
  yield* untilLogs(stopped, /^LockLost/)
  yield* task("waiting", 1)
  yield* untilQueued("geocoder", 1)
  yield* stopped.kill("SIGTERM")
  yield* task("waiting", 2)
  yield* assertOutlastsTtl("geocoder", stuck.token)
  yield* stuck.finish
  assert.strictEqual((yield* stopped.ended).code, 0)
  assert.lengthOf(yield* tokensOf("geocoder"), 2)
  yield* Effect.forEach(tasksOf("waiting"), (call) => call.finish)

  // A busy machine only delays calls, so it cannot fail this lower bound.
  const sentAt = performance.now()
  yield* other.write("fast\n".repeat(15))
  for (let at = 0; at < 15; at++) {
    const call = yield* task("fast", at + 1)
    assert.isAtLeast(call.startedAt - sentAt, 1_000 * Math.floor(at / 5))
    yield* call.finish
  }

  yield* other.write("lost\n")
  yield* task("lost", 1)
  yield* duringOutage(Effect.andThen(untilLogs(other, /^LockLost/m), other.write("late\n")))
  yield* (yield* task("late", 1)).fail
  yield* untilLogs(other, /late has failed/)
  yield* untilFree("geocoder")
})

const telemetry = Effect.gen(function*() {
  const { launch, task } = yield* deploy()
  const replica = yield* launch("node", "telemetry/main.js")
  yield* replica.write("customers/ann\ncustomers:bob\ncustomers/eve\ncustomers/joe\n")
  yield* (yield* task("ann", 1)).finish
  yield* (yield* task("bob", 1)).fail
  yield* task("eve", 1)
  yield* duringOutage(untilLogs(replica, /^Unavailable/m))
  yield* replica.write("close\n")
  yield* untilLogs(replica, /^LockLost.*"close"/m)
  assert.strictEqual((yield* terminate(replica)).code, 0)
  assert.sameMembers(replica.stdout().trim().split("\n"), [
    "lock.wait.duration,customers,true,3,67108864",
    "lock.wait.duration,customers,false,1,67108864",
    "lock.wait.duration,close,true,1,67108864",
    "lock.hold.duration,customers,3,67108864",
    "lock.hold.duration,close,1,67108864",
    "lock.losses,customers,expired,1"
  ])
})

const workerdWorker = Effect.gen(function*() {
  const { commandOf, key, proxyUrl } = yield* Workerd
  yield* assertSerializes(yield* deploy({ HOLDFAST_URL: proxyUrl, HOLDFAST_KEY: key }), commandOf("worker"))
})

/** Starts the Worker of `probe.ts`. The returned function makes it acquire a lock, and returns the outcome. */
const startProbe = Effect.gen(function*() {
  const { url } = yield* startServer(yield* deploy(), (yield* Workerd).commandOf("probe"))
  return (options: object, more: { owner?: string; wait?: number } = {}) =>
    Effect.map(request("POST", url, { options, wait: 60_000, ...more }), ({ body }) => String(body["text"]))
})

const workerdKeys = Effect.gen(function*() {
  const { key, nodeUrl, proxyCertificate, proxyUrl, rpcAddress } = yield* Workerd
  const probe = yield* startProbe
  assert.strictEqual(yield* probe({ nodes: [proxyUrl], key, ca: "default" }), "held")
  const rejected = [
    [{ nodes: [rpcAddress] }, "cannot be verified in workerd"],
    [{ nodes: [proxyUrl] }, "cannot be verified in workerd"],
    [{ nodes: [proxyUrl], ca: proxyCertificate }, "cannot be verified in workerd"],
    [{ nodes: [nodeUrl], ca: "default" }, "its certificate is not in workerd's trust store"]
  ] as const
  for (const [options, reason] of rejected) {
    // On a busy machine, the wait can end before the first connection attempt does.
    yield* untilResult(probe({ ...options, key }, { wait: 500 }), (outcome) => {
      assert.match(outcome, /^Unavailable/)
      return outcome.includes(reason)
    })
  }
})

const workerdSharing = Effect.gen(function*() {
  const probe = yield* startProbe
  const { nodes: [open] } = yield* oneNode("current")
  // The name must be resolved by workerd, because its `node:dns` cannot reach a server.
  const options = { nodes: [`localhost:${open.rpcPort}`] }
  for (const owner of ["object", "object", "module"]) assert.strictEqual(yield* probe(options, { owner }), "held")
  assert.match(yield* probe(options, { owner: "module" }), /^InvalidRequest: .*create a client in each request/)
})

const postgresql = () => isInstalled ? null : "PostgreSQL is not installed"

/** The scenarios mostly wait, but starting all their processes at once would overload a small machine. */
const slots = Semaphore.makeUnsafe(5)

const run = <E, R, S, F>(scenario: Effect.Effect<void, E, R>, servers: Layer.Layer<S, F, Applications>) =>
  slots.withPermit(Effect.provide(Effect.scoped(scenario), Layer.fresh(servers)))

describe.runIf(has(postgresql, "nginx", ...redisPrograms))("The recipes", () => {
  layer(Applications.layer, { excludeTestServices: true, concurrent: true })("on one node", (it) => {
    it.effect("a migration is applied once, despite a loss, SIGTERM, an exception and an outage", () =>
      run(migrations, Node.layer))
    it.effect("a Next.js route serializes requests, drains on SIGTERM, and returns 503 in an outage", () =>
      run(nextRoute, Node.layer))
    it.effect("a NestJS controller serializes requests, drains on SIGTERM, and returns 503 in an outage", () =>
      run(nestController, Node.layer))
    it.effect("a Lambda handler recovers from a freeze, and reports a timeout, an exception and an outage", () =>
      run(lambdaHandler, Node.layer))
    it.effect("a Worker serializes requests, drains on SIGTERM, and returns 503 in an outage", () =>
      run(workerdWorker, Workerd.layer))
    for (const scheduler of schedulers) {
      const { name } = scheduler
      it.effect(`${name} runs a job on one replica, and gives it 20 s to finish after SIGTERM`, () =>
        run(assertShutsDown(scheduler), Node.layer))
      it.effect(`${name} keeps its schedule after an exception, a loss and an outage`, () =>
        run(assertSurvivesFaults(scheduler), Node.layer))
    }
    it.effect("BullMQ postpones jobs during an outage, and counts an exception as an attempt", () =>
      run(queueFaults, Node.layer))
    it.effect("OpenTelemetry records each wait, hold and loss once by name prefix, and no loss for a shutdown", () =>
      run(telemetry, Node.layer))
    it.effect("a rate limit spaces the calls, and passes on its permits whatever ends a call", () =>
      run(rateLimit, Node.layer))
    it.effect("BullMQ postpones a busy customer's job, retries after a loss, and drains on SIGTERM", () =>
      run(queueWorkers, Node.layer))
    it.effect("workerd sends a key only with the default trust store, and the error names the reason", () =>
      run(workerdKeys, Workerd.layer))
    it.effect("workerd rejects a client in a second request, except in a Durable Object", () =>
      run(workerdSharing, Workerd.layer))
  })
})
