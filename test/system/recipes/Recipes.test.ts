/**
 * Runs the applications of `docs/develop/frameworks.md` with the real frameworks, in several processes, and checks what
 * the page says about contention, a lost lock and SIGTERM. `test/manual.test.ts` compares the page with their source.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Array, Context, Effect, Layer } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { LockClient } from "../../../src/client/LockClient.ts"
import { request } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, type Process, runIn } from "../../support/Process.ts"
import { isInstalled, PostgreSqlServer } from "../../support/servers/PostgreSqlServer.ts"
import { redisPrograms, startRedis } from "../../support/servers/RedisServer.ts"
import { untilResult, untilTrue } from "../../support/Until.ts"
import { oneNode } from "../Clusters.ts"
import { blockOf } from "../manual/Pages.ts"
import { Applications } from "./Applications.ts"
import { deploy, outputOf, terminate, untilAborted, untilLogs } from "./Deployment.ts"
import { assertSerializes, startServer } from "./HttpServers.ts"
import { forceRelease, tokensOf, untilFree, untilKept, untilQueued } from "./Locks.ts"
import { Workerd } from "./Workerd.ts"

/** A node that needs no access key. The layer also provides a client. */
class OpenNode extends Context.Service<OpenNode, { readonly rpcPort: number }>()("test/recipes/OpenNode") {
  static readonly layer = Layer.provideMerge(
    Layer.unwrap(OpenNode.useSync(({ rpcPort }) => LockClient.layerRpc({ nodes: [`127.0.0.1:${rpcPort}`] }))),
    Layer.effect(OpenNode, Effect.map(oneNode("current"), ({ nodes: [node] }) => node))
  )
}

const deployWith = (variables: NodeJS.ProcessEnv = {}) =>
  OpenNode.use(({ rpcPort }) => deploy({ HOLDFAST_NODES: `127.0.0.1:${rpcPort}`, ...variables }))

const schedulers = [
  { name: "node-cron", file: "cron.js", exit: { code: 0, signal: null } },
  { name: "NestJS", file: "nest/main.js", exit: { code: null, signal: "SIGTERM" } },
  { name: "Effect", file: "schedule.js", exit: { code: 130, signal: null } }
] as const

const scheduledJob = Effect.fnUntraced(function*({ exit, file }: typeof schedulers[number]) {
  yield* Effect.addFinalizer(() => Effect.orDie(forceRelease("invoices")))
  const { launch, task, tasksOf } = yield* deployWith()
  const replicas = [yield* launch("node", file), yield* launch("node", file)]
  const skipsOf = (replica: Process) => outputOf(replica).split("another replica runs the job").length - 1

  const first = yield* task("invoices", 1)
  yield* untilTrue(() => replicas.some((replica) => replica !== first.replica && skipsOf(replica) > 0))
  assert.lengthOf(tasksOf("invoices"), 1)
  yield* forceRelease("invoices")
  yield* untilAborted(first)
  yield* untilLogs(first.replica, /LockLost/)

  const second = yield* task("invoices", 2)
  const [token] = yield* tokensOf("invoices")
  assert.deepStrictEqual(yield* terminate(second.replica), exit)
  assert.notInclude(yield* tokensOf("invoices"), token)

  const third = yield* task("invoices", 3)
  yield* third.finish
  yield* untilKept("invoices")
  const skips = skipsOf(third.replica)
  yield* untilTrue(() => skipsOf(third.replica) >= skips + 2)
  assert.lengthOf(tasksOf("invoices"), 3)
})

const queueWorkers = Effect.gen(function*() {
  const redis = yield* startRedis()
  const { launch, task, tasksOf } = yield* deployWith({ REDIS_URL: `redis://127.0.0.1:${redis.port}` })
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
  assert.isFalse(second.isAborted())
  yield* second.finish
  assert.strictEqual((yield* second.replica.ended).code, 0)

  const third = yield* task("ann", 3)
  assert.strictEqual(third.replica, workers.find((worker) => worker !== second.replica))
  yield* third.finish
  yield* untilResult(redis.command("ZCARD", "bull:sync:completed"), (count) => count === "3")
})

const nextRoute = Effect.gen(function*() {
  const { directory, variables } = yield* Applications
  const compilerOptions = { paths: { "@/*": ["./*"] } }
  writeFileSync(join(directory, "next/jsconfig.json"), JSON.stringify({ compilerOptions }))
  yield* runIn(directory, variables)("next", "build", "next")
  const commandAt = (port: number) => ["next", "start", "next", "--hostname=127.0.0.1", `--port=${port}`]
  yield* assertSerializes(yield* deployWith(), commandAt, 503)
})

const lambdaHandler = Effect.gen(function*() {
  const { launch, task } = yield* deployWith()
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
})

const migrations = Effect.gen(function*() {
  const { host, sql } = yield* PostgreSqlServer
  const { launch, task, tasksOf } = yield* deployWith({ DATABASE_URL: `postgresql://postgres@/postgres?host=${host}` })
  const migrate = launch("sh", "-c", `exec ${blockOf("develop/frameworks")}`)
  const replicas = yield* Effect.replicateEffect(migrate, 4)

  const first = yield* task("migration", 1)
  yield* untilQueued("migrations", 3)
  yield* forceRelease("migrations")
  const second = yield* task("migration", 2)
  assert.strictEqual((yield* first.replica.ended).code, 74)
  assert.notStrictEqual((yield* terminate(second.replica)).code, 0)

  yield* (yield* task("migration", 3)).finish
  for (const replica of Array.differenceWith<Process>(Object.is)(replicas, [first.replica, second.replica])) {
    assert.strictEqual((yield* replica.ended).code, 0, outputOf(replica))
  }
  assert.lengthOf(tasksOf("migration"), 3)
  assert.strictEqual((yield* sql("SELECT name FROM pgmigrations")).stdout, "1_create_customers\n")
}).pipe(Effect.provide(PostgreSqlServer.layer))

const rateLimit = Effect.gen(function*() {
  const { launch, task, tasksOf } = yield* deployWith()
  const [stopped, other] = [yield* launch("node", "rate/main.js"), yield* launch("node", "rate/main.js")]

  yield* stopped.write("slow\n".repeat(5))
  yield* task("slow", 5)
  yield* other.write("waiting\n".repeat(2))
  yield* untilQueued("geocoder", 2)
  yield* forceRelease("geocoder")
  yield* untilLogs(stopped, /^LockLost/)
  yield* task("waiting", 1)
  yield* untilQueued("geocoder", 1)
  assert.strictEqual((yield* terminate(stopped)).code, 0)
  assert.isAtMost((yield* tokensOf("geocoder")).length, 2)
  yield* task("waiting", 2)
  yield* Effect.forEach(tasksOf("waiting"), (call) => call.finish)

  // A busy machine only delays calls, so it cannot fail this lower bound.
  const sentAt = performance.now()
  yield* other.write("fast\n".repeat(15))
  for (let at = 0; at < 15; at++) {
    const call = yield* task("fast", at + 1)
    assert.isAtLeast(call.startedAt - sentAt, 1_000 * Math.floor(at / 5))
    yield* call.finish
  }
})

const workerdWorker = Effect.gen(function*() {
  const { commandOf, key, proxyUrl } = yield* Workerd
  yield* assertSerializes(yield* deploy({ HOLDFAST_URL: proxyUrl, HOLDFAST_KEY: key }), commandOf("worker"), 500)
})

/** Starts the Worker of `probe.ts`. The returned function makes it acquire a lock, and returns the outcome. */
const startProbe = Effect.gen(function*() {
  const { url } = yield* startServer(yield* deploy({}), (yield* Workerd).commandOf("probe"))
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
  // The name must be resolved by workerd, because its `node:dns` cannot reach a server.
  const options = { nodes: [`localhost:${(yield* OpenNode).rpcPort}`] }
  for (const owner of ["object", "object", "module"]) assert.strictEqual(yield* probe(options, { owner }), "held")
  assert.match(yield* probe(options, { owner: "module" }), /^InvalidRequest: .*create a client in each request/)
})

const postgresql = () => isInstalled ? null : "PostgreSQL is not installed"

describe.runIf(has(postgresql, "nginx", ...redisPrograms))("The recipes", () => {
  layer(Layer.merge(Applications.layer, OpenNode.layer), { excludeTestServices: true })("on one node", (it) => {
    for (const scheduler of schedulers) {
      it.effect(
        `${scheduler.name} runs a job on one replica, stops it on a loss and on SIGTERM, and keeps the minimum hold`,
        () => scheduledJob(scheduler)
      )
    }
    it.effect("BullMQ postpones a busy customer's job, retries after a loss, and drains on SIGTERM", () => queueWorkers)
    it.effect("a Next.js route serializes requests, reports a loss with 503, and drains on SIGTERM", () => nextRoute)
    it.effect("a Lambda handler recovers from an idle freeze, and reports a loss and a timeout", () => lambdaHandler)
    it.effect("a migration is applied once, although replicas lose the lock or get SIGTERM", () => migrations)
    it.effect("a rate limit passes on its permits after a loss and SIGTERM, and spaces the calls", () => rateLimit)

    it.layer(Workerd.layer)("in workerd", (it) => {
      it.effect("a Worker with a key serializes requests, reports a loss, and drains on SIGTERM", () => workerdWorker)
      it.effect("a key is sent only with the default trust store, and the error names the reason", () => workerdKeys)
      it.effect("a client is rejected in a second request, except in a Durable Object", () => workerdSharing)
    })
  })
})
