/**
 * Runs the applications of the Python README on their real servers. Each has a holder and a waiter while the leader
 * node is killed. The holder must keep its lock, and no lock may overlap or be left behind.
 */
import { Effect, Fiber, Layer } from "effect"
import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { cpSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { request } from "node:http"
import { join } from "node:path"
import { postgresqlFence } from "../../src/fencing.ts"
import type { Cluster } from "../../test/conformance/Cluster.ts"
import { find, runProgram, serve } from "../../test/support/Process.ts"
import * as PostgreSql from "../../test/support/servers/PostgreSqlServer.ts"
import { settled, tempDir } from "../../test/support/TestCluster.ts"
import { until } from "../../test/support/Until.ts"
import { exec, missingPython, pythonPackage } from "./tools.ts"

export const applicationSupport = join(import.meta.dirname, "applications")

export const missingForApplications = (): ReadonlyArray<string> => [
  ...missingPython("fastapi", "uvicorn", "django", "gunicorn", "psycopg", "celery", "redis", "gevent", "eventlet"),
  ...PostgreSql.isInstalled ? [] : ["PostgreSQL"],
  ...find("redis-server") === null ? ["redis-server"] : []
]

const pools = ["prefork", "gevent", "eventlet"]
const sites = ["fastapi", "fastapi-threads", "django"]

/** The arguments of Python, by application. The name is also the customer, and so determines the lock. */
const commands: Readonly<Record<string, string>> = {
  "fastapi": "-m uvicorn api:app --uds fastapi.sock",
  "fastapi-threads": "-m uvicorn blocking_api:app --uds fastapi-threads.sock",
  "django": "-m gunicorn project --worker-class gevent --no-control-socket --bind unix:django.sock",
  ...Object.fromEntries(pools.map((pool) => [
    pool,
    `-m celery --app tasks worker --pool ${pool} --concurrency 2 --queues ${pool} --hostname ${pool} ` +
    "--without-mingle --without-gossip"
  ]))
}

const snippet = (file: string): string => {
  const blocks = readFileSync(join(pythonPackage, "README.md"), "utf8").split(/```(?:python)?\n/)
  return blocks.find((block) => block.startsWith(`# ${file}\n`)) ?? assert.fail(`the README has no ${file}`)
}

const writePrograms = (directory: string): void => {
  cpSync(applicationSupport, directory, { recursive: true })
  for (const file of ["api.py", "views.py", "tasks.py"]) writeFileSync(join(directory, file), snippet(file))
  // FastAPI runs the two halves of a blocking dependency in different threads and contexts.
  writeFileSync(join(directory, "blocking_api.py"), snippet("api.py").replaceAll(/Async|_async|async |await /g, ""))
}

/** Runs a server and its worker processes until the scope closes. */
const start = (python: string, cwd: string, name: string, env: Readonly<Record<string, string>>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const output = openSync(join(cwd, `${name}.out`), "a")
      const options = { cwd, env: { ...process.env, ...env }, detached: true }
      return spawn(python, commands[name]!.split(" "), { ...options, stdio: ["ignore", output, output] })
    }),
    ({ pid }) => Effect.ignore(Effect.try(() => process.kill(-pid!, "SIGKILL")))
  )

const post = (directory: string, site: string, path: string) =>
  Effect.callback<number | undefined, Error>((resume, signal) => {
    request({ socketPath: join(directory, `${site}.sock`), method: "POST", path, signal, agent: false })
      .on("response", (response) => resume(Effect.succeed(response.resume().statusCode)))
      .on("error", (error) => resume(Effect.fail(error)))
      .end()
  })

const startBroker = Effect.fnUntraced(function*(directory: string) {
  const socket = join(directory, "redis.sock")
  const isUp = Effect.map(runProgram("redis-cli", ["-s", socket, "PING"]), ({ stdout }) => stdout.trim() === "PONG")
  yield* serve("redis-server", ["--port", "0", "--unixsocket", socket, "--save", ""], isUp)
  return `redis+socket://${socket}`
})

const run = Effect.fnUntraced(function*(python: string, cluster: Cluster, directory: string) {
  const database = yield* PostgreSql.PostgreSqlServer
  assert.equal((yield* database.sql(postgresqlFence)).code, 0)
  const broker = yield* startBroker(directory)
  yield* cluster.refreshRoles
  const account = { account: "billing", may: ["acquire:invoices/*"] }
  const env = {
    PYTHONPATH: join(pythonPackage, "src"),
    HOLDFAST_HTTP: cluster.urls().join(),
    HOLDFAST_KEY: (yield* cluster.send<{ key: string }>("POST", "/access/keys", account)).key,
    CELERY_BROKER_URL: broker,
    CELERY_RESULT_BACKEND: broker,
    PGHOST: database.host,
    PGUSER: "postgres"
  }
  const names = Object.keys(commands)
  const forAll = <E>(step: (lock: string) => Effect.Effect<unknown, E>) =>
    Effect.forEach(names, (name) => step(`invoices/${name}`), { concurrency: "unbounded" })
  const invoice = (site: string) => post(directory, site, `/invoices/${site}`)
  const twoJobsEach = Effect.all([
    exec(directory, [python, "submit.py", ...pools, ...pools], env),
    ...[...sites, ...sites].map((site) => Effect.map(invoice(site), (status) => assert.equal(status, 200, site)))
  ], { concurrency: "unbounded" })

  writePrograms(directory)
  yield* Effect.forEach(names, (name) => start(python, directory, name, env))
  yield* Effect.forEach(sites, (site) => until(`${site} responds`, post(directory, site, "/"), 180_000))
  const jobs = yield* Effect.forkScoped(twoJobsEach)
  yield* forAll((lock) => cluster.waitFor(lock, "one job waits", ({ queueLength }) => queueLength === 1))

  yield* cluster.refreshRoles
  const [leader, ...followers] = cluster.nodes()
  yield* leader!.kill("SIGKILL")
  yield* settled(followers)
  yield* forAll(cluster.waitForRenewal)
  writeFileSync(join(directory, "killed"), "")
  yield* Fiber.join(jobs)
  yield* twoJobsEach
  yield* forAll((lock) => cluster.waitFor(lock, "is free", ({ holders }) => holders.length === 0))

  const recorded = yield* database.sql("UPDATE holdfast_fences SET token = token + 1000000 RETURNING 'recorded'")
  assert.equal(recorded.stdout.trim(), "recorded")
  assert.equal(yield* invoice("django"), 500, "the fence rejects a stale token")

  for (const name of names) {
    const lines = readFileSync(join(directory, `${name}.log`), "utf8").trim().split("\n")
    const tokens = [...new Set(lines.map((line) => Number(line.split(" ")[1])))].toSorted((a, b) => a - b)
    assert.equal(tokens.length, 4, name)
    assert.deepEqual(lines, tokens.flatMap((token) => [`begin ${token}`, `end ${token}`]), name)
  }
})

const printOutput = (directory: string): void => {
  for (const file of Object.keys(commands).map((name) => join(directory, `${name}.out`)).filter(existsSync)) {
    console.log(`${file}:\n${readFileSync(file, "utf8")}`)
  }
}

export const checkApplications = Effect.fnUntraced(function*(python: string, cluster: Cluster) {
  yield* cluster.restart
  const directory = yield* tempDir
  yield* run(python, cluster, directory).pipe(
    Effect.scoped,
    Effect.provide(Layer.orDie(PostgreSql.PostgreSqlServer.layer)),
    Effect.orDie,
    Effect.onError(() => Effect.sync(() => printOutput(directory)))
  )
})
