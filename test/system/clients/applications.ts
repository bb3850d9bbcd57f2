/**
 * Runs the applications of the Python README on their real servers. Each has a holder and a waiter while the leader
 * node is killed. The holder must keep its lock, and no lock may overlap or be left behind.
 */
import { Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { request } from "node:http"
import { join } from "node:path"
import { pythonPackage } from "../../../scripts/packages/tools.ts"
import { postgresqlFence } from "../../../src/fencing.ts"
import type { Cluster } from "../../scenarios/conformance/Cluster.ts"
import { NoAnswer } from "../../support/Http.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { runIn, start } from "../../support/Process.ts"
import * as PostgreSql from "../../support/servers/PostgreSqlServer.ts"
import { startRedis } from "../../support/servers/RedisServer.ts"
import { settled, tempDir } from "../../support/TestCluster.ts"
import { until } from "../../support/Until.ts"

export const applicationSupport = join(import.meta.dirname, "applications")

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
const startServer = Effect.fnUntraced(function*(python: string, cwd: string, name: string, env: NodeJS.ProcessEnv) {
  const options = { cwd, env: { ...process.env, ...env }, detached: true }
  const server = yield* start([python, ...commands[name]!.split(" ")], options)
  yield* keepOnFailure(name, () => server.stdout() + server.stderr())
})

const post = (directory: string, site: string, path: string) =>
  Effect.callback<number | undefined, NoAnswer>((resume, signal) => {
    request({ socketPath: join(directory, `${site}.sock`), method: "POST", path, signal, agent: false })
      .on("response", (response) => resume(Effect.succeed(response.resume().statusCode)))
      .on("error", ({ message }) => resume(Effect.fail(new NoAnswer({ message }))))
      .end()
  })

export const assertApplicationsSurvive = Effect.fnUntraced(function*(python: string, cluster: Cluster) {
  const directory = yield* tempDir
  const database = yield* PostgreSql.PostgreSqlServer
  assert.equal((yield* database.sql(postgresqlFence)).code, 0)
  const broker = `redis://127.0.0.1:${(yield* startRedis()).port}`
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
    runIn(directory, env)(python, "submit.py", ...pools, ...pools),
    ...[...sites, ...sites].map((site) => Effect.map(invoice(site), (status) => assert.equal(status, 200, site)))
  ], { concurrency: "unbounded" })

  writePrograms(directory)
  yield* Effect.forEach(names, (name) => startServer(python, directory, name, env))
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
