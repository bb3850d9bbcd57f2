/**
 * The supervisor of `holdfast run`, with real processes. No process of the command survives the deadline, whichever
 * process dies or hangs, and the command's exit status is reported exactly.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { deadlineAt, now } from "../../../src/cli/run/CrossProcessDeadline.ts"
import { runUnderLease } from "../../../src/cli/run/RunningCommand.ts"
import type { Signals } from "../../../src/cli/run/Signals.ts"
import * as Supervisor from "../../../src/cli/run/Supervisor.ts"
import { start as startProcess } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { hasProcFs, marked, newMark, untilMarked } from "../support/Processes.ts"
import { aMinute, env, killMarked, shell, started } from "../support/Supervised.ts"

const { CannotRun, Ended, SupervisorLost } = Supervisor.Outcome

const outcomeOf = (command: Supervisor.Command, millisLeft?: number, leaseMillis?: number) =>
  Effect.scoped(Effect.flatMap(started(command, millisLeft, leaseMillis), ({ outcome }) => outcome))

const elapsed = () => {
  const from = performance.now()
  return () => performance.now() - from
}

describe("The reported outcome", { concurrent: true }, () => {
  it.live("the supervisor reports the command's exit code or signal", () =>
    Effect.gen(function*() {
      const ended = (code: number | null, signal: NodeJS.Signals | null) => Ended({ code, signal, cause: null })
      assert.deepStrictEqual(yield* outcomeOf(shell("exit 0")), ended(0, null))
      assert.deepStrictEqual(yield* outcomeOf(shell("exit 74")), ended(74, null))
      assert.deepStrictEqual(yield* outcomeOf(shell("kill -9 $$")), ended(null, "SIGKILL"))
    }))

  it.live("the supervisor reports the errno if the command cannot be executed", () =>
    Effect.gen(function*() {
      const outcome = (command: string) => outcomeOf({ command, args: [], env })
      assert.deepStrictEqual(yield* outcome("no-such-command"), CannotRun({ errno: "ENOENT" }))
      assert.deepStrictEqual(yield* outcome("/etc/passwd"), CannotRun({ errno: "EACCES" }))
      assert.deepStrictEqual(yield* outcome("/etc/passwd/a"), CannotRun({ errno: "ENOTDIR" }))
      assert.deepStrictEqual(yield* outcome("a".repeat(5000)), CannotRun({ errno: "ENAMETOOLONG" }))
    }))

  it.live("a command inherits ignored signals, including signals with several names", () =>
    Effect.gen(function*() {
      const ignored = ["SIGHUP", "SIGABRT", "SIGIOT", "SIGPOLL", "SIGTERM"] as const
      const outcome = yield* outcomeOf({ ...shell("kill -TERM $$; exit 3"), ignored })
      assert.deepStrictEqual(outcome, Ended({ code: 3, signal: null, cause: null }))
    }))

  it.live("the supervisor reports no exit code if the deadline expired before the command started", () =>
    Effect.gen(function*() {
      const outcome = yield* outcomeOf(shell("exit 3"), -1)
      assert.deepStrictEqual(outcome, Ended({ code: null, signal: null, cause: "deadline" }))
    }))
})

describe.runIf(hasProcFs)("The supervisor's deadline", { concurrent: true }, () => {
  it.live("the supervisor kills the whole process group at the deadline, and no earlier", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const script = `trap '' TERM INT HUP; sleep ${mark} & sleep ${mark} & wait; wait; sleep ${mark}`
      const { outcome, setDeadline } = yield* started(shell(script))
      const all = yield* untilMarked(mark, 3)
      assert.strictEqual(new Set(all.map(({ group }) => group)).size, 1)
      assert.notStrictEqual(all[0]?.group, process.pid)
      const since = elapsed()
      setDeadline(deadlineAt(now(), 500, 500))
      assert.deepStrictEqual(yield* outcome, Ended({ code: null, signal: "SIGKILL", cause: "deadline" }))
      // Uptime has a resolution of 10 ms.
      assert.isAtLeast(since(), 490)
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("the supervisor also kills a process that has left the process group but not the session", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const bash = { command: "bash", args: ["--norc", "-c", `set -m; sleep ${mark} & wait`], env }
      const { outcome, setDeadline } = yield* started(bash)
      const groups = Effect.sync(() => new Set(marked(mark).map(({ group }) => group)))
      yield* until("the command has two process groups", Effect.map(groups, ({ size }) => size === 2 ? size : null))
      setDeadline(deadlineAt(now(), 0, 0))
      yield* outcome
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("a command keeps running past its first deadline if the lease was renewed", () =>
    Effect.gen(function*() {
      const { outcome, setDeadline } = yield* started(shell("sleep 0.8"), 500)
      setDeadline(deadlineAt(now(), aMinute, 0))
      const since = elapsed()
      assert.deepStrictEqual(yield* outcome, Ended({ code: 0, signal: null, cause: null }))
      assert.isAtLeast(since(), 700)
    }))

  it.live("a command gets SIGTERM and the last fifth of the lease to clean up", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const { outcome, setDeadline } = yield* started(shell(`trap 'sleep 0.1; exit 5' TERM; sleep ${mark} & wait`))
      yield* untilMarked(mark, 2)
      const since = elapsed()
      setDeadline(deadlineAt(now(), 12_500, aMinute))
      assert.deepStrictEqual(yield* outcome, Ended({ code: 5, signal: null, cause: "deadline" }))
      assert.isAtLeast(since(), 490)
    }))

  it.live("a command that survives SIGTERM until the lease is renewed exits with its own code", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const renewed = join(yield* tempDir, "renewed")
      const keepRunning = `until [ -e '${renewed}' ]; do sleep 0.05; done; exit 3`
      const { outcome, setDeadline } = yield* started(shell(`trap 'echo' TERM; sleep ${mark} & wait; ${keepRunning}`))
      yield* untilMarked(mark, 2)
      setDeadline(deadlineAt(now(), 5000, aMinute))
      // SIGTERM has ended the sleep, but not the shell.
      yield* untilMarked(mark, 1)
      setDeadline(deadlineAt(now(), aMinute, aMinute))
      writeFileSync(renewed, "")
      assert.deepStrictEqual(yield* outcome, Ended({ code: 3, signal: null, cause: null }))
    }))

  it.live("a stopped command is resumed before the deadline so that it can clean up", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const { outcome, setDeadline } = yield* started(shell(`trap 'exit 5' TERM; kill -STOP $$; sleep ${mark}`))
      yield* until("the command is stopped", Effect.sync(() => marked(mark)[0]?.isStopped === true ? true : null))
      setDeadline(deadlineAt(now(), 12_000, aMinute))
      assert.include(yield* outcome, { code: 5, cause: "deadline" })
    }))
})

describe.runIf(hasProcFs)("A process that outlives the command", { concurrent: true }, () => {
  it.live("a background process that outlives the command gets time to exit by itself", () =>
    Effect.gen(function*() {
      const mark = "0.300" + newMark().replace(".", "")
      const millis = elapsed()
      const outcome = yield* outcomeOf(shell(`sleep ${mark} & exit 3`))
      assert.deepStrictEqual(outcome, Ended({ code: 3, signal: null, cause: null }))
      assert.isAtLeast(millis(), 300)
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("a background process that does not exit is killed, so that it cannot outlive the lock", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const outcome = yield* outcomeOf(shell(`(trap '' TERM; sleep ${mark}) & exit 3`))
      assert.deepStrictEqual(outcome, Ended({ code: 3, signal: null, cause: null }))
      assert.deepStrictEqual(marked(mark), [])
    }))
})

describe.runIf(hasProcFs)("A descendant in another process session", { concurrent: true }, () => {
  /** Scripts that start a `sleep` which ignores SIGTERM. Only its arguments have the mark. */
  const stubborn = `sh -c 'trap "" TERM INT; exec sleep $0' $MARK`
  const scripts = {
    "a child with an empty environment": `env -i PATH="$PATH" setsid ${stubborn} & wait`,
    "an orphan": `setsid --fork ${stubborn}; exec sleep 600`,
    "an orphan with an empty environment, in the session of a child":
      `setsid sh -c '(env -i PATH="$PATH" "$@" &); exec sleep 600' sh ${stubborn} & wait`
  }
  const stops: Record<string, (supervisor: Supervisor.Supervisor) => void> = {
    "the lock is lost": ({ kill }) => kill(),
    "renewals stop": ({ setDeadline }) => setDeadline(deadlineAt(now(), 1000, 10_000)),
    "SIGTERM is forwarded": ({ signal }) => signal("SIGTERM", true),
    "the supervisor is killed": ({ pid }) => process.kill(pid, "SIGKILL")
  }
  const withMark = (script: string, mark: string) => ({ ...shell(script), env: { ...env, MARK: mark } })

  for (const [descendant, script] of Object.entries(scripts)) {
    it.live.each(Object.entries(stops))(`${descendant} is killed if %s`, ([, stop]) =>
      Effect.gen(function*() {
        const mark = newMark()
        yield* killMarked(mark)
        const supervisor = yield* started(withMark(script, mark))
        yield* untilMarked(`sleep ${mark}`, 1)
        stop(supervisor)
        yield* supervisor.outcome
        assert.deepStrictEqual(marked(mark), [])
      }))
  }

  it.live.each([true, false])(
    "a daemon outlives a command that exits with 0 unless told to stop: %s",
    (stops) =>
      Effect.gen(function*() {
        const mark = newMark()
        yield* killMarked(mark)
        const script = `trap 'exit 0' USR1; setsid --fork sh -c 'trap "" USR1; exec sleep $MARK'; sleep 600 & wait`
        const { outcome, signal } = yield* started(withMark(script, mark))
        yield* untilMarked(`sleep ${mark}`, 1)
        signal("SIGUSR1", stops)
        assert.deepStrictEqual(yield* outcome, Ended({ code: 0, signal: null, cause: null }))
        assert.lengthOf(marked(mark), stops ? 0 : 1)
      })
  )

  it.live("SIGTERM to the group reaches a descendant, and spares the daemon of another job", () =>
    Effect.gen(function*() {
      const [mark, other] = [newMark(), newMark()]
      yield* killMarked(other)
      const command = { ...withMark("trap : TERM; setsid sleep $MARK; exit 3", mark), signalsGroup: true }
      const { outcome, signal } = yield* started(command)
      yield* outcomeOf(withMark("setsid --fork sleep $MARK", other))
      yield* untilMarked(`sleep ${mark}`, 1)
      signal("SIGTERM", true)
      assert.deepStrictEqual(yield* outcome, Ended({ code: 3, signal: null, cause: null }))
      assert.lengthOf(marked(other), 1)
    }))
})

describe.runIf(hasProcFs)("The supervisor", { concurrent: true }, () => {
  it.live("the supervisor kills the command when `run` reports that the lock is lost", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const { kill, outcome } = yield* started(shell(`sleep ${mark} & wait`))
      yield* untilMarked(mark, 2)
      kill()
      assert.deepStrictEqual(yield* outcome, Ended({ code: null, signal: "SIGKILL", cause: "told" }))
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("the supervisor kills the process group when the scope closes", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const held = yield* Effect.forkChild(Effect.scoped(Effect.flatMap(
        started(shell(`sleep ${mark} & wait`)),
        ({ outcome }) => outcome
      )))
      yield* untilMarked(mark, 2)
      yield* Fiber.interrupt(held)
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("a supervisor that is killed before the locks are granted is replaced", () =>
    Effect.gen(function*() {
      const launching = yield* Supervisor.launch()
      const first = yield* launching
      process.kill(first.pid, "SIGKILL")
      yield* first.outcome
      const second = yield* launching
      second.setDeadline(deadlineAt(now(), aMinute, 0))
      second.start(shell("exit 3"))
      assert.deepInclude(yield* second.outcome, { code: 3, cause: null })
    }))

  it.live("if the supervisor is killed, the outcome is SupervisorLost and the process group is killed", () =>
    Effect.gen(function*() {
      const mark = newMark()
      yield* killMarked(mark)
      const { outcome, pid } = yield* started(shell(`sleep ${mark} & wait`))
      yield* untilMarked(mark, 2)
      process.kill(pid, "SIGKILL")
      assert.deepStrictEqual(yield* outcome, SupervisorLost())
      assert.deepStrictEqual(marked(mark), [])
    }))

  it.live("if the supervisor is killed before it reports the command's PID, only that command is killed", () =>
    Effect.gen(function*() {
      const [mark, other] = [newMark(), newMark()]
      yield* killMarked(mark)
      yield* killMarked(other)
      yield* outcomeOf(shell(`setsid --fork sleep ${other}`))
      // The signal does not precede the report in every attempt.
      for (let attempt = 0; attempt < 10; attempt++) {
        assert.deepStrictEqual(yield* outcomeOf(shell(`kill -9 $PPID; sleep ${mark} & wait`)), SupervisorLost())
        assert.deepStrictEqual(marked(mark), [])
      }
      assert.lengthOf(marked(other), 1)
    }))

  it.live("if the supervisor is killed while the command runs a chain of wrappers, the command is killed", () =>
    Effect.gen(function*() {
      const mark = newMark()
      yield* killMarked(mark)
      // Only a scan during an `exec` misses the command.
      for (let attempt = 0; attempt < 20; attempt++) {
        yield* outcomeOf(shell(`kill -9 $PPID; exec ${"env ".repeat(300)}sleep ${mark}`))
        assert.deepStrictEqual(marked(mark), [])
      }
    }))
})

describe.runIf(hasProcFs)("A command", () => {
  it.live("the command is not started if a termination signal arrives while the supervisor starts", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const lease = {
        env: {},
        deadline: Effect.sync(() => deadlineAt(now(), aMinute, 0)),
        renewals: Stream.never,
        lost: Effect.never,
        noticed: Effect.never,
        explainStop: Effect.void,
        why: Effect.succeed("lost" as const)
      }
      let hasPassedOn = false
      const signals: Signals = {
        termination: Effect.never,
        isTerminating: () => true,
        forwardTo: () => (hasPassedOn = true),
        hasForwardedTermination: () => false,
        causedFailure: () => false
      }
      const running = yield* Effect.forkChild(
        runUnderLease(lease, ["sleep", mark], signals, yield* Supervisor.launch())
      )
      // The supervisor takes about 50 ms to start, and would then start the command immediately.
      yield* Effect.sleep("500 millis")
      assert.deepStrictEqual([marked(mark), hasPassedOn], [[], false])
      yield* Fiber.interrupt(running)
    }))
})

const supervised = join(import.meta.dirname, "../support/supervised.main.ts")

const commandLine = (millis: number, script: string) =>
  startProcess([process.execPath, supervised, String(millis), "/bin/sh", "-c", script])

describe.runIf(hasProcFs)("A nested job", () => {
  it.live("a nested job gets SIGTERM only from its own `run`, and is killed with the enclosing job", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const args = [supervised, String(aMinute), "/bin/sh", "-c", "exec sleep $MARK"]
      // SIGTERM blocks this `run`, so that it forwards nothing.
      const freeze = "process.on('SIGTERM', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0))"
      const { kill, outcome, setDeadline } = yield* started({
        command: process.execPath,
        args: ["--import", `data:text/javascript,${freeze}`, ...args],
        env: { ...env, MARK: mark }
      })
      yield* untilMarked(`sleep ${mark}`, 1)
      // This is past the halfway point, at which every other process gets SIGTERM.
      setDeadline(deadlineAt(now(), aMinute, 60 * aMinute))
      yield* Effect.sleep("1 second")
      assert.lengthOf(marked(mark), 1)
      kill()
      yield* outcome
      assert.deepStrictEqual(marked(mark), [])
    }))
})

describe.runIf(hasProcFs)("A CLI process that was blocked", () => {
  it.live("a blocked CLI process still gets the outcome if it writes to the supervisor before reading", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const supervisor = yield* started(shell(`exec sleep ${mark}`))
      yield* untilMarked(mark, 1)
      supervisor.setDeadline(deadlineAt(now(), 300, 0))
      // Blocks the event loop, like a process that is frozen or starved of CPU.
      const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
      for (let pauses = 0; pauses < 100 && marked(mark).length > 0; pauses++) pause()
      // The supervisor has killed the command and is sending its report.
      pause()
      supervisor.kill()
      supervisor.setDeadline(deadlineAt(now(), 60_000, 0))
      assert.deepStrictEqual(yield* supervisor.outcome, Ended({ code: null, signal: "SIGKILL", cause: "deadline" }))
    }))
})

describe.runIf(hasProcFs)("The command's process group", { concurrent: true }, () => {
  it.live("the command's process group is killed immediately if the CLI process is killed", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const child = yield* commandLine(60_000, `trap '' TERM HUP; sleep ${mark} & wait`)
      yield* untilMarked(mark, 3)
      const since = elapsed()
      yield* child.kill("SIGKILL")
      yield* untilMarked(mark, 0)
      assert.isBelow(since(), aMinute)
    }))

  it.live("the command's process group is killed if the CLI process and the supervisor are killed together", () =>
    Effect.gen(function*() {
      const [mark, file] = [newMark(), join(yield* tempDir, "supervisor")]
      yield* killMarked(mark)
      writeFileSync(file, "")
      const script = `trap "echo $PPID > '${file}'" USR1; trap '' TERM HUP; sleep ${mark} & wait; wait`
      const child = yield* commandLine(aMinute, script)
      yield* untilMarked(mark, 3)
      // The supervisor forwards a signal only after it has passed the command's PID to the watchdog.
      yield* child.kill("SIGUSR1")
      const supervisor = Effect.sync(() => Number(readFileSync(file, "utf8")) || null)
      const both = [child.pid, yield* until("the command has received the signal", supervisor)]
      for (const signal of ["SIGSTOP", "SIGKILL"]) for (const pid of both) process.kill(pid, signal)
      assert.isEmpty(yield* untilMarked(mark, 0))
    }))

  it.live("the command's process group is killed at the deadline if the CLI process is frozen", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const child = yield* commandLine(4000, `trap '' TERM; sleep ${mark} & wait; sleep ${mark}`)
      yield* untilMarked(mark, 3)
      // The deadline is 4 s after the last renewal, which was just now unless this machine stalled.
      const since = elapsed()
      yield* child.kill("SIGSTOP")
      yield* untilMarked(mark, 1)
      assert.isAtLeast(since(), 1200)
      yield* child.kill("SIGCONT")
      const { code } = yield* child.ended
      assert.strictEqual(code, 74)
    }))
})
