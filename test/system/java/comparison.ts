/**
 * Runs one schedule of jobs, restarts and outages with ShedLock's JDBC provider and with both modes of Holdfast's, and
 * compares the runs. Each host is a process with one application per provider (`Host.java`), and the database stops
 * and starts together with the node, so all providers get the same triggers and faults at the same time.
 */
import { Console, Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { freePorts } from "../../support/FreePorts.ts"
import { makeNodes, settled } from "../../support/TestCluster.ts"
import * as Boot from "./boot.ts"

const ttlSeconds = 5
/** By then, a lock that is no longer renewed has expired. */
const outlastTtl = Effect.sleep(`${ttlSeconds + 2} seconds`)

type Provider = "jdbc" | "renew" | "reserve"
type Outcomes = Readonly<Record<Provider, string>>

interface Job {
  readonly name: string
  readonly atMostSeconds?: number
  readonly atLeastSeconds?: number
}

const forAll = <A>(value: (provider: Provider) => A): Record<Provider, A> => ({
  jdbc: value("jdbc"),
  renew: value("renew"),
  reserve: value("reserve")
})
const [ran, skipped, failed] = [forAll(() => "ran"), forAll(() => "skipped"), forAll(() => "failed")]

/** Returns the first event of a run that matches the pattern. */
const events = (host: Boot.Jvm, run: string, pattern: string): Effect.Effect<Outcomes> =>
  Effect.all(
    forAll((provider) => Effect.map(host.prints(new RegExp(`${run} ${provider} (${pattern})`)), ([, event]) => event!))
  )

const trigger = (host: Boot.Jvm, run: string, { atLeastSeconds = 0, atMostSeconds = 3_600, name }: Job) =>
  Effect.andThen(
    host.write(`${run} ${name} ${atMostSeconds} ${atLeastSeconds}\n`),
    events(host, run, "ran|skipped|failed")
  )

/** Triggers a job that ends at once. */
const attempt = Effect.fnUntraced(function*(host: Boot.Jvm, job: Job) {
  const run = randomUUID()
  return yield* Effect.tap(trigger(host, run, job), events(host, run, "ended"))
})

const compare = Effect.fnUntraced(function*(when: string, actual: Outcomes, expected: Outcomes) {
  const columns = Object.entries(actual).map(([provider, outcome]) => `${provider} ${outcome.padEnd(8)}`)
  yield* Console.log(`       ${columns.join(" ")} ${when}`)
  assert.deepEqual(actual, expected, `${when}: expected ${JSON.stringify(expected)}`)
})

const expect = (when: string, host: Boot.Jvm, job: Job, expected: Outcomes) =>
  Effect.flatMap(attempt(host, job), (actual) => compare(when, actual, expected))

type Site = Effect.Success<ReturnType<typeof makeSite>>

const makeSite = Effect.fnUntraced(function*(directory: string) {
  const node = (yield* makeNodes(1))[0]!
  const [port] = yield* freePorts(1)
  const startStores = Effect.gen(function*() {
    const server = yield* Boot.start(directory, "org.h2.tools.Server", ["-tcp", "-tcpPort", `${port}`, "-ifNotExists"])
    yield* Effect.all([server.prints(/server running/), node.start, settled([node])])
    return server
  })
  let database = yield* startStores
  return {
    killStores: Effect.suspend(() => Effect.all([database.kill("SIGKILL"), node.kill("SIGKILL"), database.ended])),
    restartStores: Effect.map(startStores, (server) => void (database = server)),
    heldLocks: Effect.map(
      Effect.orDie(node.request("GET", "/v1/locks")),
      ({ body }) => (body as { locks: ReadonlyArray<{ name: string }> }).locks.map(({ name }) => name)
    ),
    startHost: Boot.start(directory, "comparison.Host", [
      `--holdfast.urls=http://127.0.0.1:${node.httpPort}`,
      `--holdfast.ttl=${ttlSeconds}s`,
      `--database=jdbc:h2:tcp://127.0.0.1:${port}/./locks;WRITE_DELAY=0;DB_CLOSE_DELAY=-1`
    ]).pipe(Effect.tap((host) => attempt(host, { name: "warm-up" }))),
    /** Starts a job that runs until `finish`. */
    begin: Effect.fnUntraced(function*(host: Boot.Jvm, job: Job) {
      const run = randomUUID()
      const busy = join(directory, `${run}.busy`)
      writeFileSync(busy, "")
      assert.deepEqual(yield* trigger(host, run, job), ran)
      return { finish: Effect.andThen(Effect.sync(() => rmSync(busy)), events(host, run, "ended")) }
    })
  }
})

/**
 * If an unlock waits for the minimum hold, the scheduler's next job starts after the other host's hold, and runs twice.
 * Such an unlock fails in every round. A stall of a second has the same effect with any provider, but only in some.
 */
const shortJob = Effect.fnUntraced(function*(first: Boot.Jvm, second: Boot.Jvm) {
  const round = Effect.suspend(() => {
    const job = { name: randomUUID(), atLeastSeconds: 1 }
    return Effect.all([attempt(first, job), attempt(second, job)])
  })
  const [run, rerun] = yield* Effect.repeat(round, {
    until: (both) => isDeepStrictEqual(both, [ran, skipped]),
    times: 20
  })
  assert.deepEqual(run, ran)
  yield* compare("right after a job whose lockAtLeastFor is 1 s", rerun, skipped)
})

const outage = Effect.fnUntraced(function*(site: Site, first: Boot.Jvm, second: Boot.Jvm) {
  const [long, short] = [{ name: "outlasts-outage" }, { name: "ends-in-outage" }]
  const [longRun, shortRun] = [yield* site.begin(first, long), yield* site.begin(second, short)]
  yield* site.killStores
  yield* shortRun.finish
  yield* Effect.all([expect("during an outage", second, long, failed), outlastTtl], { concurrency: 2 })
  yield* Effect.andThen(site.restartStores, outlastTtl)
  yield* expect("after the outage, while the job runs", second, long, skipped)
  // The JDBC provider does not retry an unlock.
  yield* expect("after the outage, in which the job ended", second, short, { ...ran, jdbc: "skipped" })
  yield* longRun.finish
  yield* expect("after the outage and the job", second, long, ran)
})

const hang = Effect.fnUntraced(function*(site: Site, first: Boot.Jvm, second: Boot.Jvm) {
  const job = { name: "hangs", atMostSeconds: 4 }
  const run = yield* site.begin(first, job)
  yield* expect("while the job hangs", second, job, skipped)
  yield* Effect.sleep(`${job.atMostSeconds + 2} seconds`)
  yield* expect("while the job hangs, after lockAtMostFor", second, job, ran)
  yield* run.finish
})

const shutdown = Effect.fnUntraced(function*(site: Site, first: Boot.Jvm, second: Boot.Jvm) {
  const job = { name: "delays-shutdown" }
  const run = yield* site.begin(first, job)
  // Closing the client can take a TTL, and the renewals must continue after that too.
  yield* Effect.all([first.kill("SIGTERM"), Effect.sleep(`${ttlSeconds} seconds`), outlastTtl])
  yield* expect("while a shutdown waits for the job", second, job, skipped)
  yield* Effect.andThen(run.finish, first.ended)
  yield* expect("after the shutdown", second, job, ran)
})

/** The stores cannot distinguish a paused host from one that is partitioned or has crashed. */
const pause = Effect.fnUntraced(function*(site: Site, first: Boot.Jvm, second: Boot.Jvm) {
  const job = { name: "pauses", atMostSeconds: 12 }
  yield* site.begin(first, job)
  const limit = yield* Effect.forkChild(Effect.sleep(`${job.atMostSeconds + 2} seconds`))
  yield* Effect.andThen(first.kill("SIGSTOP"), outlastTtl)
  yield* expect("while the job's host is paused", second, job, { ...skipped, renew: "ran" })
  yield* Effect.andThen(first.kill("SIGKILL"), Fiber.join(limit))
  yield* expect("after a crash and lockAtMostFor", second, job, ran)
})

export const assertSameAsJdbc = Effect.fnUntraced(function*(directory: string) {
  const site = yield* makeSite(directory)
  const [first, second] = [yield* site.startHost, yield* site.startHost]
  const hourly = { name: "hourly", atLeastSeconds: 3_000 }
  yield* expect("when the lock is free", first, hourly, ran)
  yield* shortJob(first, second)
  yield* outage(site, first, second)
  yield* hang(site, first, second)
  // All clients are still open, and would renew an orphaned lock.
  assert.deepEqual(yield* site.heldLocks, ["renew/hourly", "reserve/hourly"])
  yield* shutdown(site, first, second)
  const restarted = yield* site.startHost
  yield* expect("after all restarts, within lockAtLeastFor", restarted, hourly, skipped)
  yield* pause(site, restarted, second)
}, Effect.scoped)
