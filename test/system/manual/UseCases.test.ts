/**
 * Runs the programs of the use cases, and checks what their pages say about contention, a lost lock, SIGTERM, an
 * exception and an outage. The languages run concurrently, each on its own node. `Programs.ts` describes how the
 * programs differ from their files in `examples/`.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Array, Context, Effect, Layer, Semaphore } from "effect"
import { connect } from "node:net"
import { pipeline } from "node:stream"
import { listenPaused } from "../../support/Listener.ts"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, type Process, runIn, start, untilPrints } from "../../support/Process.ts"
import { isInstalled, PostgreSqlServer } from "../../support/servers/PostgreSqlServer.ts"
import { until } from "../../support/Until.ts"
import { oneNode, whileDown } from "../Clusters.ts"
import { install } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"
import { commandLine, type Language, languages, npmPackages } from "./Languages.ts"
import { blockOf } from "./Pages.ts"
import type { Example, Program } from "./Programs.ts"

const makeServers = Effect.gen(function*() {
  const { directory } = yield* install(yield* packageFile, ...npmPackages)
  const { host, sql } = yield* PostgreSqlServer
  // The server has only a Unix socket, which JDBC does not support.
  const { port } = yield* listenPaused((socket) => pipeline(socket, connect(`${host}/.s.PGSQL.5432`), socket, () => {}))
  const variables = { DATABASE_URL: `postgresql://127.0.0.1:${port}/postgres?user=postgres&sslmode=disable` }
  yield* runIn(directory, variables)("bash", "-eo", "pipefail", "-c", blockOf("develop/database-write"))
  // The languages take turns at building, which needs the CPU, and at using the database.
  const [builds, database] = [yield* Semaphore.make(1), yield* Semaphore.make(1)]
  // Starting the concurrent programs of all languages at once would overload a small machine.
  const starts = yield* Semaphore.make(2)
  return { builds, database, directory, sql, starts, variables }
})

class Servers extends Context.Service<Servers, Effect.Success<typeof makeServers>>()("test/manual/Servers") {}

const build = Effect.fnUntraced(function*(language: Language) {
  const { builds, directory, variables } = yield* Servers
  const { nodes: [node] } = yield* oneNode("current")
  const connect = (source: string) =>
    source.replace(/:7081".*:7083/, `:${node.rpcPort}`).replace(/:8081".*:8083/, `:${node.httpPort}`)
  const commandOf = yield* builds.withPermit(language.build({ connect, directory }))
  const own = { HOLDFAST_NODES: `127.0.0.1:${node.rpcPort}`, NODE_COMPILE_CACHE: `${directory}/compile-cache` }
  const env = { ...process.env, ...variables, ...own }
  const options = { cwd: directory, env, timeoutMillis: 400_000 }
  return { commandOf, node, options, errorOutput: language.errorOutput ?? "stderr" } as const
})

class Built extends Context.Service<Built, Effect.Success<ReturnType<typeof build>>>()("test/manual/Built") {}

const launch = Effect.fnUntraced(function*(program: Program, ...args: ReadonlyArray<string>) {
  const { commandOf, options } = yield* Built
  const running = yield* start([...commandOf(program), ...args], options)
  yield* keepOnFailure(program, () => running.stdout() + running.stderr())
  return running
})

const outputOf = Effect.fnUntraced(function*(program: Program, ...args: ReadonlyArray<string>) {
  const { code, stderr, stdout } = yield* finish(yield* launch(program, ...args))
  assert.strictEqual(code, 0, stderr)
  return stdout
})

const locks = {
  Invoices: "invoices",
  Scheduler: "elections/scheduler",
  Report: "report",
  Export: "exports"
}

/** Arguments that keep a program working for longer than its timeout. */
const longWork = Array.makeBy(600, String)

const startWorking = (program: Program, ...args: ReadonlyArray<string>) =>
  Effect.tap(launch(program, ...args, ...longWork), (running) => untilPrints(running, /^\w+ing 0\n/))

const stateOf = (lock: string) => Effect.flatMap(Built, ({ node }) => show(node, lock))

const holdersOf = (lock: string) => Effect.map(stateOf(lock), tokensOf)

const untilQueued = (lock: string) =>
  until(`${lock} has a waiter`, Effect.map(stateOf(lock), ({ body }) => body["queueLength"] === 1 || null))

const free = Effect.fnUntraced(function*(lock: string) {
  const { node } = yield* Built
  for (const token of yield* holdersOf(lock)) {
    const { status } = yield* node.request("POST", `/v1/locks/${encodeURIComponent(lock)}/free`, { token, withinMs: 0 })
    assert.strictEqual(status, 200)
  }
})

/** Returns the exit code, or null if the program did not handle the signal. */
const terminate = ({ ended, kill }: Process, signal: "SIGINT" | "SIGTERM" = "SIGTERM") =>
  Effect.map(Effect.andThen(kill(signal), ended), ({ code }) => code)

const assertFailsWith = Effect.fnUntraced(function*(running: Process, error: RegExp) {
  const { errorOutput } = yield* Built
  assert.strictEqual((yield* running.ended).code, 1)
  assert.match(running[errorOutput](), error)
})

const assertReportsLoss = (running: Process) => assertFailsWith(running, /LockLost|holdfast: lost /)

const scheduledJob = Effect.gen(function*() {
  const date = "2026-01-30"
  const losing = yield* startWorking("Invoices", date)
  yield* free("invoices")
  yield* assertReportsLoss(losing)
  assert.isOk(yield* terminate(yield* startWorking("Invoices", date), "SIGINT"))
  assert.isEmpty(yield* holdersOf("invoices"))
  assert.strictEqual(yield* outputOf("Invoices", date, "ann"), "invoicing ann\n")
  assert.match(yield* outputOf("Invoices", date, "ann"), /^already done by \S.*\n$/)
})

const takeover = Effect.gen(function*() {
  const { node } = yield* Built
  const date = "2026-01-31"
  const standBy = (customers: ReadonlyArray<string>) =>
    Effect.tap(launch("Invoices", date, ...customers), () => untilQueued("invoices"))
  yield* assertFailsWith(yield* launch("Invoices", date, "invalid"), /invalid customer/)

  const stopped = yield* startWorking("Invoices", date)
  const killed = yield* standBy(longWork)
  assert.notStrictEqual(yield* terminate(stopped), 0)
  assert.nestedPropertyVal(yield* stateOf("invoices"), "body.queueLength", 0)
  yield* untilPrints(killed, /^invoicing 0/)

  const disconnected = yield* standBy(longWork)
  yield* killed.kill("SIGKILL")
  yield* untilPrints(disconnected, /^invoicing 0/)

  const waiting = yield* standBy(["ann"])
  const [late, lost] = yield* whileDown(node, Effect.all([launch("Invoices", date, "ann"), disconnected.ended]))
  assert.isOk(lost.code)
  const results = [yield* finish(waiting), yield* finish(late)]
  const outcomes = results.map(({ code, stdout }) => `${code}: ${stdout.includes("invoicing ann") ? "ran" : "skipped"}`)
  assert.sameMembers(outcomes, ["0: ran", "0: skipped"])
  assert.strictEqual(yield* outputOf("Invoices", "2026-02-01", "ann"), "invoicing ann\n")
})

const election = Effect.fnUntraced(function*(language: Language) {
  const lock = locks.Scheduler
  const first = yield* launch("Scheduler", "web1")
  yield* untilPrints(first, /^elected with token \d+\n/)
  const second = yield* launch("Scheduler", "web2")
  yield* untilQueued(lock)
  assert.strictEqual(second.stdout(), "")
  yield* free(lock)
  yield* untilPrints(second, /^elected/)
  yield* untilQueued(lock)
  assert.nestedPropertyVal(yield* stateOf(lock), "body.holders[0].value", "web2")
  for (const running of [first, second]) {
    assert.strictEqual(yield* terminate(running), language.stoppedCode, running.stderr())
    assert.match(running.stdout(), /^elected with token \d+\nno longer the leader\n$/)
  }
  assert.isEmpty(yield* holdersOf(lock))
})

/** Reserves the database for the scope. Each language has its own node, so the fence must forget the others' tokens. */
const takeDatabase = Effect.gen(function*() {
  const { database, sql } = yield* Servers
  yield* Effect.acquireRelease(database.take(1), () => database.release(1))
  yield* sql("DELETE FROM holdfast_fences")
  return sql
})

const databaseWrite = Effect.fnUntraced(function*(language: Language) {
  const sql = yield* takeDatabase
  const output = yield* outputOf("Report", language.name)
  assert.strictEqual(output, `saved with token ${(yield* sql("SELECT token FROM holdfast_fences")).stdout}`)
  yield* sql("SELECT holdfast_fence('report', 1000000)")
  yield* assertFailsWith(yield* launch("Report", "stale"), /is out of date/)
  assert.strictEqual((yield* sql("SELECT body FROM report")).stdout, `${language.name}\n`)
  assert.isEmpty(yield* holdersOf("report"))
})

const semaphore = Effect.gen(function*() {
  const [first, second] = [yield* startWorking("Export"), yield* startWorking("Export")]
  const third = yield* launch("Export", ...longWork)
  yield* untilQueued("exports")
  assert.strictEqual(third.stdout(), "")
  assert.isOk(yield* terminate(first))
  assert.nestedPropertyVal(yield* stateOf("exports"), "body.queueLength", 0)
  yield* untilPrints(third, /^exporting 0/)
  yield* free("exports")
  yield* Effect.forEach([second, third], assertReportsLoss)
})

const outage = Effect.gen(function*() {
  const { node } = yield* Built
  const holders = [yield* startWorking("Invoices", "outage"), yield* startWorking("Export")]
  const leader = yield* launch("Scheduler", "web1")
  yield* untilPrints(leader, /^elected/)
  yield* whileDown(node, Effect.forEach(holders, assertReportsLoss))
  yield* untilPrints(leader, /^no longer the leader$[^]*^elected/m)
})

/** Sends SIGTERM during a step that cannot be canceled, and checks that the lock outlasts its lease. */
const terminateStuck = Effect.fnUntraced(function*(example: Example, ...args: ReadonlyArray<string>) {
  const { starts } = yield* Servers
  const start = Effect.tap(launch(`Stuck${example}`, ...args), (running) => untilPrints(running, /^stuck$/m))
  const running = yield* starts.withPermit(start)
  const { body: { holders } } = yield* stateOf(locks[example])
  const [{ expiresInMs, token }] = holders as [{ readonly expiresInMs: number; readonly token: number }]
  assert.isAtMost(expiresInMs, 15_000)
  yield* running.kill("SIGTERM")
  yield* Effect.sleep("17 seconds") // Longer than the TTL.
  assert.deepStrictEqual(yield* holdersOf(locks[example]), [token], `${example} has lost its lock`)
  return running
})

/** Ends the step, and returns the exit code. */
const resume = Effect.fnUntraced(function*(example: Example, running: Process) {
  const { code, stdout } = yield* finish(running)
  assert.lengthOf(stdout.match(/^stuck$/gm)!, 1, `${example} has started another step`)
  assert.isEmpty(yield* holdersOf(locks[example]), `${example} has kept its lock`)
  return code
})

const assertAborts = Effect.fnUntraced(function*(example: Example, ...args: ReadonlyArray<string>) {
  assert.isOk(yield* resume(example, yield* terminateStuck(example, ...args)), `${example} has succeeded`)
})

/** The abort arrives in the last step, so the work returns normally. That must not complete the key. */
const stuckJob = Effect.gen(function*() {
  yield* assertAborts("Invoices", "2026-01-29", "ann")
  assert.strictEqual(yield* outputOf("Invoices", "2026-01-29", "ann"), "invoicing ann\n")
})

const stuckElection = Effect.fnUntraced(function*({ stoppedCode }: Language) {
  assert.strictEqual(yield* resume("Scheduler", yield* terminateStuck("Scheduler", "web1")), stoppedCode)
})

const stuckWrite = Effect.gen(function*() {
  const running = yield* terminateStuck("Report", "aborted")
  const sql = yield* takeDatabase
  assert.isOk(yield* resume("Report", running))
  assert.notInclude((yield* sql("SELECT body FROM report")).stdout, "aborted")
})

const stuckSteps = (language: Language) =>
  Effect.all([
    assertAborts("Export", "1", "2"),
    stuckJob,
    stuckElection(language),
    Effect.scoped(stuckWrite)
  ], { concurrency: "unbounded", discard: true })

const abortedWaits = Effect.gen(function*() {
  const { node } = yield* Built
  const waits = [["Invoices", {}], ["Report", {}], ["Export", { permits: 2, take: 2 }]] as const
  for (const [example, options] of waits) {
    assert.strictEqual((yield* acquire(node, locks[example], { ttlMs: 600_000, ...options })).status, 200)
    const waiter = yield* launch(example, "1")
    yield* untilQueued(locks[example])
    assert.isOk(yield* terminate(waiter, "SIGINT"))
    assert.nestedPropertyVal(yield* stateOf(locks[example]), "body.queueLength", 0)
    yield* free(locks[example])
  }
})

const takeoverTitle = "one host completes a run that an exception, SIGTERM, a crash and an outage have ended on others"

const postgresql = () => isInstalled ? null : "PostgreSQL is not installed"

describe.runIf(has(postgresql, "psql", ...languages.flatMap(({ needs }) => needs)))("The use cases", () => {
  const servers = Layer.provide(Layer.effect(Servers, makeServers), PostgreSqlServer.layer)
  layer(servers, { excludeTestServices: true, concurrent: true })("on one node", (it) => {
    // Without the outer suites, the sequential suites would also wait for each other.
    describe("on the command line", () => {
      it.layer(Layer.effect(Built, build(commandLine)), { concurrent: false })("one at a time", (it) => {
        it.effect("after SIGTERM, a job keeps its lock until a long step has ended", () => stuckJob)
        it.effect(takeoverTitle, () => takeover)
      })
    })

    for (const language of languages) {
      describe(`in ${language.name}`, () => {
        it.layer(Layer.effect(Built, build(language)), { concurrent: false })("one at a time", (it) => {
          it.effect("after SIGTERM, each program keeps its lock until a long step has ended, and then stops", () =>
            stuckSteps(language))
          it.effect("SIGINT ends the wait for a lock", () => abortedWaits)
          it.effect("a scheduled job stops on a loss or SIGINT, and is skipped once it has succeeded", () =>
            scheduledJob)
          it.effect(takeoverTitle, () => takeover)
          it.effect("a leader campaigns again after a loss, and resigns on SIGTERM", () => election(language))
          it.effect("a database write commits, unless the fence has seen a higher token", () => databaseWrite(language))
          it.effect("a third export waits until one of two holders gets SIGTERM, and exports stop on a loss", () =>
            semaphore)
          it.effect("an outage stops a job and an export, and a leader is elected again afterward", () => outage)
        })
      })
    }
  })
})
