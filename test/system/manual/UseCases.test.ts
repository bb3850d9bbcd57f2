/**
 * Runs the programs of the use cases against one node, and checks what their pages say about contention, a lost lock
 * and SIGTERM. Only the nodes' addresses differ from the pages.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Array, Context, Effect, Layer } from "effect"
import { connect } from "node:net"
import { pipeline } from "node:stream"
import { listenPaused } from "../../support/Listener.ts"
import { show, tokensOf } from "../../support/Locks.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, type Process, runIn, start, untilPrints } from "../../support/Process.ts"
import { isInstalled, PostgreSqlServer } from "../../support/servers/PostgreSqlServer.ts"
import { until } from "../../support/Until.ts"
import { oneNode } from "../Clusters.ts"
import { install } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"
import { type Language, languages, npmPackages, pages, type Program } from "./Languages.ts"
import { blockOf, blockUnder } from "./Pages.ts"

const makeServers = Effect.gen(function*() {
  const { directory } = yield* install(yield* packageFile, ...npmPackages)
  const { host, sql } = yield* PostgreSqlServer
  // The server has only a Unix socket, which JDBC does not support.
  const { port } = yield* listenPaused((socket) => pipeline(socket, connect(`${host}/.s.PGSQL.5432`), socket, () => {}))
  const variables = { DATABASE_URL: `postgresql://127.0.0.1:${port}/postgres?user=postgres&sslmode=disable` }
  yield* runIn(directory, variables)("bash", "-eo", "pipefail", "-c", blockOf(pages.Report))
  const { nodes: [node] } = yield* oneNode("current")
  return { directory, node, sql, variables }
})

class Servers extends Context.Service<Servers, Effect.Success<typeof makeServers>>()("test/manual/Servers") {}

const build = Effect.fnUntraced(function*(language: Language) {
  const { directory, node, variables } = yield* Servers
  const sourceOf = (program: Program) =>
    blockUnder(pages[program], language.name)
      .replace(/:7081".*:7083/, `:${node.rpcPort}`)
      .replace(/:8081".*:8083/, `:${node.httpPort}`)
  const commandOf = yield* language.build({ directory, sourceOf })
  const options = { cwd: directory, env: { ...process.env, ...variables }, timeoutMillis: 180_000 }
  return { commandOf, options, errorOutput: language.errorOutput ?? "stderr" } as const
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

/** Arguments that keep a program working for longer than its timeout. */
const longWork = Array.makeBy(600, String)

const startWorking = (program: Program) =>
  Effect.tap(launch(program, ...longWork), (running) => untilPrints(running, /^\w+ing 0\n/))

const stateOf = (lock: string) => Effect.flatMap(Servers, ({ node }) => show(node, lock))

const holdersOf = (lock: string) => Effect.map(stateOf(lock), tokensOf)

const untilQueued = (lock: string) =>
  until(`${lock} has a waiter`, Effect.map(stateOf(lock), ({ body }) => body["queueLength"] === 1 || null))

const free = Effect.fnUntraced(function*(lock: string) {
  const { node } = yield* Servers
  for (const token of yield* holdersOf(lock)) {
    const { status } = yield* node.request("POST", `/v1/locks/${encodeURIComponent(lock)}/free`, { token, withinMs: 0 })
    assert.strictEqual(status, 200)
  }
})

/** Returns the exit code, or null if the program did not handle the signal. */
const terminate = ({ ended, kill }: Process) => Effect.map(Effect.andThen(kill("SIGTERM"), ended), ({ code }) => code)

const assertFailsWith = Effect.fnUntraced(function*(running: Process, error: RegExp) {
  const { errorOutput } = yield* Built
  assert.strictEqual((yield* running.ended).code, 1)
  assert.match(running[errorOutput](), error)
})

const assertReportsLoss = (running: Process) => assertFailsWith(running, /LockLost|holdfast: lost /)

const postgresql = () => isInstalled ? null : "PostgreSQL is not installed"

describe.runIf(has(postgresql, "psql", ...languages.flatMap(({ needs }) => needs)))("The use cases", () => {
  const servers = Layer.provide(Layer.effect(Servers, makeServers), PostgreSqlServer.layer)
  layer(servers, { excludeTestServices: true })("on one node", (it) => {
    for (const language of languages) {
      it.layer(Layer.effect(Built, build(language)))(`in ${language.name}`, (it) => {
        it.effect("a scheduled job stops on a loss and on SIGTERM, and only a finished job is not repeated", () =>
          Effect.gen(function*() {
            const losing = yield* startWorking("Invoices")
            yield* free("invoices")
            yield* assertReportsLoss(losing)
            assert.isOk(yield* terminate(yield* startWorking("Invoices")))
            assert.strictEqual(yield* outputOf("Invoices", "ann"), "invoicing ann\n")
            assert.strictEqual(yield* outputOf("Invoices", "ann"), "another host runs the job\n")
          }).pipe(Effect.ensuring(Effect.orDie(free("invoices")))))

        it.effect("a leader campaigns again after a loss, and resigns on SIGTERM", () =>
          Effect.gen(function*() {
            const lock = "elections/scheduler"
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
          }))

        it.effect("a database write commits, unless the fence has seen a higher token", () =>
          Effect.gen(function*() {
            const { sql } = yield* Servers
            yield* sql("DELETE FROM holdfast_fences")
            const output = yield* outputOf("Report", language.name)
            assert.strictEqual(output, `saved with token ${(yield* sql("SELECT token FROM holdfast_fences")).stdout}`)
            yield* sql("SELECT holdfast_fence('report', 1000000)")
            yield* assertFailsWith(yield* launch("Report", "stale"), /is out of date/)
            assert.strictEqual((yield* sql("SELECT body FROM report")).stdout, `${language.name}\n`)
            assert.isEmpty(yield* holdersOf("report"))
          }))

        it.effect("a third export waits until one of two holders gets SIGTERM, and exports stop on a loss", () =>
          Effect.gen(function*() {
            const [first, second] = [yield* startWorking("Export"), yield* startWorking("Export")]
            const third = yield* launch("Export", ...longWork)
            yield* untilQueued("exports")
            assert.strictEqual(third.stdout(), "")
            assert.isOk(yield* terminate(first))
            assert.nestedPropertyVal(yield* stateOf("exports"), "body.queueLength", 0)
            yield* untilPrints(third, /^exporting 0/)
            yield* free("exports")
            yield* Effect.forEach([second, third], assertReportsLoss)
          }))
      })
    }
  })
})
