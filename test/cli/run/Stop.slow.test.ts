/**
 * How the supervisor stops a job, with real processes: who gets which signal, in which order and how often, and which
 * processes are not the job's.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { deadlineAt, now } from "../../../src/cli/run/CrossProcessDeadline.ts"
import type * as Supervisor from "../../../src/cli/run/Supervisor.ts"
import { start } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { hasProcFs, marked, newMark, untilMarked } from "../support/Processes.ts"
import { aMinute, env, killMarked, shell, started } from "../support/Supervised.ts"

/** `worker NAME [CHILD…]` logs each signal, and runs until the file NAME exists. Each name is the next one's parent. */
const worker = `#!/bin/sh
name=$1; shift
for signal in TERM INT HUP USR1 USR2; do trap "echo $name $signal >> log" $signal; done
[ $# = 0 ] || env --default-signal "$0" "$@" &
echo $$ > "$name.pid"
until [ -e "$name" ]; do sleep 0.05 & wait $!; done 2> /dev/null
`

/** Starts a script that can call `./worker`, and waits for the named workers. */
const startJob = Effect.fnUntraced(function*(
  script: string,
  names: ReadonlyArray<string>,
  { signalsGroup = false, ttl = aMinute } = {}
) {
  const folder = yield* tempDir
  const write = (name: string, text = "") => writeFileSync(join(folder, name), text, { mode: 0o755 })
  const read = (name: string) => readFileSync(join(folder, name), "utf8")
  for (const name of ["log", ...names.map((name) => `${name}.pid`)]) write(name)
  write("source", worker)
  // A file that this process has written may still be open in another test's fork, and then cannot be executed.
  const command = shell(`cd '${folder}'; cp source worker; ${script}`)
  const supervisor = yield* started({ ...command, signalsGroup }, 10 * aMinute, ttl)
  const pidOf = (name: string) => Number(read(`${name}.pid`))
  yield* until("the workers run", Effect.sync(() => names.every(pidOf) || null))
  const log = () => read("log").split("\n").slice(0, -1)
  /** Waits for these lines, and then long enough for an unexpected one. */
  const assertLog = Effect.fnUntraced(function*(...lines: Array<string>) {
    yield* until(`the log has ${lines}`, Effect.sync(() => log().length >= lines.length || null))
    yield* Effect.sleep("400 millis")
    assert.sameMembers(log(), lines)
  })
  return { ...supervisor, assertLog, end: write, pidOf }
})

/** With a TTL of an hour, the warning comes at 12 minutes before the deadline, and the halfway point at 6. */
const leave = ({ setDeadline }: Supervisor.Supervisor, minutes: number) =>
  setDeadline(deadlineAt(now(), minutes * aMinute, 60 * aMinute))

const childrenOf = (pid: number) => readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g)!.map(Number)

describe.runIf(hasProcFs)("A forwarded signal", { concurrent: true }, () => {
  it.live.each(["TERM", "USR1", "USR2"] as const)("SIG%s reaches only the command", (name) =>
    Effect.gen(function*() {
      const job = yield* startJob("exec ./worker a b", ["a", "b"])
      job.signal(`SIG${name}`, name === "TERM")
      yield* job.assertLog(`a ${name}`)
    }))

  it.live.each([["INT", false], ["TERM", true], ["USR1", true]] as const)(
    "SIG%s reaches the whole group if signalsGroup is %s",
    ([name, signalsGroup]) =>
      Effect.gen(function*() {
        const job = yield* startJob("exec ./worker a b", ["a", "b"], { signalsGroup })
        job.signal(`SIG${name}`, name !== "USR1")
        yield* job.assertLog(`a ${name}`, `b ${name}`)
      })
  )

  it.live("after the command's exit, each process gets SIGTERM when its parent has exited, and is named", () =>
    Effect.gen(function*() {
      const job = yield* startJob("./worker a b; exit", ["a", "b"])
      job.signal("SIGTERM", true)
      yield* job.assertLog("a TERM")
      // A command that ends normally leaves its other processes two seconds.
      yield* Effect.sleep("2 seconds")
      job.end("a")
      yield* job.assertLog("a TERM", "b TERM")
      job.end("b")
      assert.include(yield* job.outcome, { signal: "SIGTERM", cause: null })
      assert.includeMembers([...job.aftermath().leftovers], ["a", "b"].map((name) => `worker (PID ${job.pidOf(name)})`))
    }))

  it.live("a process that outlives a stopped command is killed after one TTL", () =>
    Effect.gen(function*() {
      const job = yield* startJob("./worker a; exit", ["a"], { ttl: 3000 })
      const from = performance.now()
      job.signal("SIGTERM", true)
      assert.include(yield* job.outcome, { signal: "SIGTERM", cause: null })
      assert.isAtLeast(performance.now() - from, 3000)
      yield* job.assertLog("a TERM")
    }))

  it.live("a process that has received Ctrl-C gets no SIGTERM, unless it ignores SIGINT", () =>
    Effect.gen(function*() {
      const job = yield* startJob("./worker deaf & env --default-signal ./worker a & wait", ["a", "deaf"])
      job.signal("SIGINT", true)
      yield* job.assertLog("a INT", "deaf TERM")
    }))

  it.live.each(["every process", "the supervisor"])(
    "the command gets one SIGTERM if %s gets one too",
    (who) =>
      Effect.gen(function*() {
        const job = yield* startJob("exec ./worker a b", ["a", "b"])
        const others = who === "every process" ? [...childrenOf(job.pid), job.pidOf("b")] : []
        job.signal("SIGTERM", true)
        for (const pid of [job.pid, ...others]) process.kill(pid, "SIGTERM")
        yield* job.assertLog("a TERM", ...others.length > 0 ? ["b TERM"] : [])
        job.end("a")
        yield* Effect.sleep("1.5 seconds")
        yield* job.assertLog("a TERM", "b TERM")
      })
  )
})

describe.runIf(hasProcFs)("A stop by `run`", { concurrent: true }, () => {
  it.live("a warning reaches the command, then the other processes halfway to the deadline, and none twice", () =>
    Effect.gen(function*() {
      const job = yield* startJob("exec ./worker a b c", ["a", "b", "c"])
      leave(job, 7)
      yield* job.assertLog("a TERM")
      leave(job, 5)
      yield* job.assertLog("a TERM", "b TERM", "c TERM")
      for (const minutes of [50, 7, 5]) leave(job, minutes)
      job.end("a")
      yield* Effect.sleep("1 second")
      yield* job.assertLog("a TERM", "b TERM", "c TERM")
    }))

  it.live.each(["warning", "notice"])(
    "after a %s, only the second SIGTERM to `run` is forwarded",
    (stop) =>
      Effect.gen(function*() {
        const job = yield* startJob("exec ./worker a", ["a"])
        if (stop === "warning") leave(job, 7)
        else job.notice("SIGTERM", 10 * aMinute)
        yield* job.assertLog("a TERM")
        job.signal("SIGTERM", true)
        yield* job.assertLog("a TERM")
        job.signal("SIGTERM", true)
        yield* job.assertLog("a TERM", "a TERM")
      })
  )

  it.live("a notice with SIGHUP reaches a process once, and does not replace a forwarded SIGTERM", () =>
    Effect.gen(function*() {
      const job = yield* startJob("./worker a; exit", ["a"])
      job.notice("SIGHUP", 10 * aMinute)
      yield* job.assertLog("a HUP")
      job.signal("SIGTERM", true)
      yield* job.assertLog("a HUP", "a TERM")
    }))

  it.live("a forwarded SIGHUP does not replace the warning", () =>
    Effect.gen(function*() {
      const job = yield* startJob("exec ./worker a", ["a"])
      job.signal("SIGHUP", true)
      yield* job.assertLog("a HUP")
      leave(job, 7)
      yield* job.assertLog("a HUP", "a TERM")
    }))

  it.live("a warning reaches all processes at once if signalsGroup is set", () =>
    Effect.gen(function*() {
      const job = yield* startJob("exec ./worker a b", ["a", "b"], { signalsGroup: true })
      for (const minutes of [7, 5]) {
        leave(job, minutes)
        yield* job.assertLog("a TERM", "b TERM")
      }
    }))

  it.live("after a notice, the other processes get its signal when half of its time has passed", () =>
    Effect.gen(function*() {
      const job = yield* startJob("exec ./worker a b", ["a", "b"])
      const from = performance.now()
      job.notice("SIGUSR1", 4000)
      yield* job.assertLog("a USR1", "b USR1")
      assert.isAtLeast(performance.now() - from, 2000)
    }))

  it.live("after a notice, a process may outlive the command by more than a TTL, and its exit counts", () =>
    Effect.gen(function*() {
      const job = yield* startJob("./worker a b; exit", ["a", "b"], { ttl: 100 })
      job.notice("SIGTERM", 10 * aMinute)
      yield* job.assertLog("a TERM")
      job.end("a")
      yield* job.assertLog("a TERM", "b TERM")
      leave(job, 7)
      job.end("b")
      assert.include(yield* job.outcome, { cause: null })
    }))
})

describe.runIf(hasProcFs)("A process in another session", { concurrent: true }, () => {
  it.live.each([0, 1])(
    "a daemon outlives a brief outage only if the command then succeeds: exit %d",
    (code) =>
      Effect.gen(function*() {
        const mark = newMark()
        yield* killMarked(`sleep ${mark}`)
        const daemons = `setsid --fork sleep $M; setsid sleep $M & :`
        const script = `M=${mark}; trap '' TERM; ${daemons}; ./worker a; ${daemons}; sleep 0.2; exit ${code}`
        const job = yield* startJob(script, ["a"])
        yield* untilMarked(`sleep ${mark}`, 2)
        leave(job, 5)
        job.setDeadline(deadlineAt(now(), aMinute, 100))
        yield* Effect.sleep("400 millis")
        job.end("a")
        assert.include(yield* job.outcome, { code, cause: null })
        assert.isTrue(job.aftermath().wasStopped)
        yield* untilMarked(`sleep ${mark}`, code === 0 ? 4 : 0)
      })
  )

  it.live("work that a warning has orphaned is killed, even if the command then succeeds", () =>
    Effect.gen(function*() {
      const mark = newMark()
      yield* killMarked(`sleep ${mark}`)
      const work = `setsid --fork --wait sh -c 'trap "" TERM; exec sleep $0' ${mark}`
      const job = yield* startJob(`trap : TERM; ${work}; echo > a.pid; exec ./worker a`, [])
      yield* untilMarked(`sleep ${mark}`, 1)
      leave(job, 5)
      job.setDeadline(deadlineAt(now(), aMinute, 100))
      yield* Effect.sleep("400 millis")
      job.end("a")
      assert.include(yield* job.outcome, { code: 0, cause: null })
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("a descendant does not outlive a command that another process has killed", () =>
    Effect.gen(function*() {
      const mark = newMark()
      yield* killMarked(`sleep ${mark}`)
      const job = yield* startJob(`M=${mark}; setsid --fork sleep $M; exec ./worker a`, ["a"])
      yield* untilMarked(`sleep ${mark}`, 1)
      process.kill(job.pidOf("a"), "SIGKILL")
      assert.include(yield* job.outcome, { signal: "SIGKILL", cause: null })
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("a service that a process manager starts with the job's environment is not killed", () =>
    Effect.gen(function*() {
      const [mark, file] = [newMark(), join(yield* tempDir, "id")]
      const job = yield* startJob(`echo $HOLDFAST_JOBS > '${file}'; exec ./worker a`, ["a"])
      // This process is the manager, and also an ancestor of the job.
      yield* start(["sleep", mark], { env: { ...env, HOLDFAST_JOBS: readFileSync(file, "utf8").trim() } })
      job.kill()
      yield* job.outcome
      assert.lengthOf(marked(mark), 1)
    }))
})
