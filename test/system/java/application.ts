/**
 * Uses the installed packages as a user would, outside the checkout. Three instances of a Spring Boot application share
 * a scheduled job while the leader node and one instance are killed. The job then competes for its lock with
 * `holdfast run` and with the first program of the README.
 */
import { Clock, Console, Effect, Fiber } from "effect"
import assert from "node:assert/strict"
import { appendFileSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import packageJson from "../../../package.json" with { type: "json" }
import { jvmOptions } from "../../../scripts/packages/maven.ts"
import type { Cluster } from "../../scenarios/conformance/Cluster.ts"
import { runIn } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { until } from "../../support/Until.ts"
import { firstProgram, withWork } from "../clients/installed.ts"
import * as Boot from "./boot.ts"

const periodMillis = 6_000

/** A line of the shared log. Only `Billing.java` reports the process and the time. */
interface Entry {
  readonly event: string
  readonly token: number
  readonly pid: number
  readonly period: number
}

/** The shell script that `holdfast run` and the README's program run under the lock, for some seconds. */
const work = `echo "begin $HOLDFAST_TOKEN" >> log; sleep "$1"; echo "end $HOLDFAST_TOKEN" >> log`

const javaWork = `var work = new ProcessBuilder("sh", "work.sh", "1");
work.environment().put("HOLDFAST_TOKEN", Long.toString(lock.token()));
try { work.start().waitFor(); } catch (java.io.IOException error) { throw new AssertionError(error); }`

const readLog = (directory: string): ReadonlyArray<Entry> =>
  readFileSync(join(directory, "log"), "utf8").split("\n").slice(0, -1).map((line) => {
    const [event = "", token, pid, time] = line.split(" ")
    return { event, token: Number(token), pid: Number(pid), period: Math.floor(Number(time) / periodMillis) }
  })

const waitForLog = <A>(directory: string, what: string, find: (log: ReadonlyArray<Entry>) => A | undefined) =>
  until(what, Effect.sync(() => find(readLog(directory)) ?? null), 180_000)

const currentPeriod = Effect.map(Clock.currentTimeMillis, (now) => Math.floor(now / periodMillis))

const untilPeriod = (period: number) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.sleep(Math.max(0, period * periodMillis - now)))

/** The first instance also runs the job that never ends. The others are a second late, as if their clocks were. */
const startInstance = (directory: string, env: Record<string, string>, isFirst: boolean, archiveLock: string) =>
  Boot.start(directory, "billing.Billing", [
    "--holdfast.urls=", // Overrides the README's value, so that HOLDFAST_HTTP applies.
    "--holdfast.ttl=2500ms",
    "--holdfast.shedlock.mode=renew", // Another instance must take over from the one that is killed.
    "--spring.task.scheduling.pool.size=2",
    `--billing.invoices=${isFirst ? 0 : 1}/${periodMillis / 1_000} * * * * *`,
    `--billing.archive=${isFirst ? "* * * * * *" : "-"}`,
    `--billing.archive-lock=${archiveLock}`
  ], env)

/** Asserts that the holders took turns, with rising tokens. A run that lost its lock in a stall is exempt. */
const assertExclusion = (log: ReadonlyArray<Entry>): void => {
  let [holder, lastToken] = [0, 0]
  const lost = new Set(log.filter(({ event }) => event === "lost").map(({ token }) => token))
  for (const { event, token } of log.filter((entry) => !lost.has(entry.token))) {
    if (event === "begin") {
      assert.ok(holder === 0 && token > lastToken, `token ${token} began out of turn: ${JSON.stringify(log)}`)
      holder = lastToken = token
    } else if ((event === "end" || event === "killed") && token === holder) holder = 0
  }
}

/** Returns the number of runs in each period. The leader node and an instance are killed in the third. */
const survive = Effect.fnUntraced(function*(directory: string, cluster: Cluster, env: Record<string, string>) {
  yield* Effect.andThen(cluster.restart, cluster.refreshRoles)
  writeFileSync(join(directory, "log"), "")
  const archiveLock = `app/archive-${yield* currentPeriod}`
  const [victim] = yield* Effect.forEach([true, false, false], (is) => startInstance(directory, env, is, archiveLock))
  const count = (log: ReadonlyArray<Entry>, event: string) => log.filter((entry) => entry.event === event).length
  yield* waitForLog(directory, "all run", (log) => count(log, "ready") === 3 && count(log, "archive") > 0 || undefined)

  // The first acquire of an instance loads classes, so the measurement skips a period.
  const first = (yield* currentPeriod) + 2
  const last = yield* waitForLog(
    directory,
    "the job runs",
    (log) => log.find(({ event, period }) => event === "begin" && period >= first + 2)
  )
  yield* victim!.kill("SIGKILL")
  for (const { token } of readLog(directory).filter(({ pid }) => pid === victim!.pid)) {
    appendFileSync(join(directory, "log"), `killed ${token}\n`)
  }
  yield* cluster.nodes()[0]!.kill("SIGKILL")
  yield* untilPeriod(first + 5)

  const [archiver] = (yield* cluster.inspect(archiveLock)).holders
  assert.ok(archiver !== undefined && archiver.expiresInMs > 3_000_000, "a crash ended lockAtLeastFor")
  const runs = readLog(directory).filter(({ event }) => event === "begin")
  return {
    killedHolder: last.pid === victim!.pid,
    runs: [0, 1, 2, 3, 4].map((index) => runs.filter(({ period }) => period === first + index).length)
  }
})

const compete = Effect.fnUntraced(function*(directory: string, env: Record<string, string>, clientJar: string) {
  const command = [process.execPath, launcher, "run", "invoices", "--", "sh", "work.sh", `${periodMillis / 1_000 + 1}`]
  const program = ["java", ...jvmOptions, "-p", clientJar, "--add-modules", "holdfast.client", "Invoices.java"]
  yield* Fiber.joinAll(
    yield* Effect.forEach([command, program], (args) => Effect.forkScoped(runIn(directory, env)(...args)))
  )
  const before = readLog(directory)
  assert.equal(before.filter(({ event, pid }) => event === "end" && Number.isNaN(pid)).length, 2)
  yield* waitForLog(
    directory,
    "the job resumes",
    (log) => log.slice(before.length).find(({ event }) => event === "end")
  )
})

export const assertJobRunsOnce = Effect.fnUntraced(function*(cluster: Cluster, project: string) {
  const directory = yield* Boot.build(["billing"])
  writeFileSync(join(directory, "work.sh"), work)
  const { key } = yield* cluster.createKey("billing")
  const env = {
    HOLDFAST_KEY: key,
    HOLDFAST_HTTP: cluster.urls().join(),
    HOLDFAST_NODES: cluster.nodes().map(({ rpcPort }) => `127.0.0.1:${rpcPort}`).join()
  }
  writeFileSync(join(directory, "Invoices.java"), withWork(firstProgram(project, "java", cluster), javaWork))
  const attempt = Effect.gen(function*() {
    const { killedHolder, runs } = yield* survive(directory, cluster, env)
    yield* Console.log(`       runs in each period: ${runs.join(", ")}; the kills were in the third`)
    // The failover can extend the killed holder's lease into the next period.
    const isOnSchedule = killedHolder && runs.every((count, index) => count === 1 || (count === 0 && index === 3))
    const clientJar = join(project, `client/target/holdfast-client-${packageJson.version}.jar`)
    if (isOnSchedule) yield* compete(directory, env, clientJar)
    assertExclusion(readLog(directory))
    return isOnSchedule
  })
  // A stall of seconds moves a run to another period, but not in every attempt. Exclusion must hold in all.
  const isOnSchedule = yield* Effect.repeat(Effect.scoped(attempt), { until: (is) => is, times: 2 })
  assert.ok(isOnSchedule, "the job did not run once in each period")
})
