/** `holdfast run --once` against a real node: only a command that succeeds without a stop completes its key. */
import { assert, layer } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { run, runToEnd } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilResult, untilTrue } from "../../support/Until.ts"
import * as RealNode from "../support/RealNode.ts"
import { holdfast } from "../support/running.ts"

/** A generous timeout, for processes on a busy machine. */
const slow = 90_000

const node = RealNode.RealNode

const once = (name: string, key: string, script: string, ...flags: ReadonlyArray<string>) =>
  Effect.flatMap(
    node,
    ({ rpc }) => runToEnd(["run", `--nodes=${rpc}`, name, "--once", key, ...flags, "sh", "-c", script])
  )

const get = (path: string) =>
  Effect.flatMap(node, ({ http }) => Effect.map(request("GET", `http://${http}/v1/locks/${path}`), ({ body }) => body))

const isComplete = (name: string) => Effect.map(get(`${name}/history`), (body) => "completions" in body)

/** Starts a job that exits with `code` on SIGTERM or `end`, and waits until it runs. */
const startJob = Effect.fnUntraced(function*(name: string, code: number, ...flags: ReadonlyArray<string>) {
  const file = join(yield* tempDir, "end")
  const script = `trap 'exit ${code}' TERM; echo begun; until [ -e "$0" ]; do sleep 0.05; done; exit ${code}`
  const nodes = flags.length > 0 ? flags : [`--nodes=${(yield* node).rpc}`]
  const job = yield* run(["run", ...nodes, name, "--once=key", "sh", "-c", script, file])
  yield* untilTrue(() => job.stdout().includes("begun"))
  return { ...job, end: Effect.sync(() => writeFileSync(file, "")) }
})

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast run --once", (it) => {
  it.effect(
    "a failed run is repeated, a successful one is skipped with one line, and another key runs",
    () =>
      Effect.gen(function*() {
        assert.deepInclude(yield* once("daily", "monday", "exit 3"), { code: 3, stderr: "" })
        assert.deepInclude(yield* once("daily", "monday", "echo ran", "--label=web1"), { code: 0, stdout: "ran\n" })
        const skipped = yield* once("daily", "monday", "echo ran")
        assert.deepInclude(skipped, { code: 0, stdout: "" })
        assert.match(
          skipped.stderr,
          /^holdfast: skipped: web1 \(token \d+\) already completed "monday" of "daily" at .*\n$/
        )
        assert.deepInclude(yield* once("daily", "monday", "echo ran", "--quiet"), { code: 0, stdout: "", stderr: "" })
        assert.deepInclude(yield* once("daily", "tuesday", "echo ran"), { code: 0, stdout: "ran\n" })
      }),
    slow
  )

  it.effect.each([[0, ""], [1, "ran\n"]] as const)(
    "a host waits by default, and takes over only after a failure: exit %d",
    ([code, stdout]) =>
      Effect.gen(function*() {
        const name = `waited-${code}`
        const first = yield* startJob(name, code)
        const finish = Effect.andThen(untilResult(get(name), ({ queueLength }) => queueLength === 1), first.end)
        const [second] = yield* Effect.all([once(name, "key", "echo ran"), finish], { concurrency: 2 })
        assert.deepInclude(second, { code: 0, stdout })
        assert.strictEqual((yield* first.ended).code, code)
      }),
    slow
  )

  it.effect.each(["signal", "notice"])(
    "a command that exits with 0 after a %s completes nothing, and run exits with 76",
    (stop) =>
      Effect.gen(function*() {
        const job = yield* startJob(stop, 0)
        if (stop === "signal") yield* job.kill("SIGTERM")
        else yield* holdfast("free", stop, `--nodes=${(yield* node).rpc}`)
        assert.strictEqual((yield* job.ended).code, 76)
        assert.include(job.stderr(), "another host may repeat the job")
        assert.isFalse(yield* isComplete(stop))
        assert.isEmpty((yield* get(stop))["holders"])
      }),
    slow
  )

  it.effect(
    "a command that exits with 0 at the lease's warning completes nothing, and run exits with 76",
    () =>
      Effect.gen(function*() {
        const job = yield* startJob("warned", 0, `--nodes=${(yield* node).rpc}`, "--ttl=4s")
        yield* job.kill("SIGSTOP")
        yield* untilResult(get("warned"), ({ holders }) => (holders as Array<unknown>).length === 0)
        yield* job.kill("SIGCONT")
        assert.strictEqual((yield* job.ended).code, 76)
        assert.isFalse(yield* isComplete("warned"))
      }),
    slow
  )

  it.effect.each([[1, 0], [2, 76]] as const)(
    "during an outage after the command's exit, %d termination signals make run exit with %d",
    ([signals, code]) =>
      Effect.gen(function*() {
        const [scope, folder] = [yield* Scope.make(), yield* tempDir]
        const stopped = yield* Scope.provide(RealNode.start(folder), scope)
        const job = yield* startJob("outage", 0, `--nodes=${stopped.rpc}`, "--ttl=1m")
        yield* Effect.andThen(Scope.close(scope, Exit.void), job.end)
        // The supervisor exits after it has reported the command's end.
        yield* untilTrue(() => readFileSync(`/proc/${job.pid}/task/${job.pid}/children`, "utf8") === "")
        for (const signal of (["SIGTERM", "SIGHUP"] as const).slice(0, signals)) yield* job.kill(signal)
        if (code !== 0) yield* job.ended
        const restarted = yield* RealNode.restart(folder, stopped)
        assert.strictEqual((yield* job.ended).code, code)
        assert.strictEqual(yield* Effect.provideService(isComplete("outage"), node, restarted), code === 0)
      }),
    slow
  )

  it.effect("a background process prevents the completion only if run has to stop it", () =>
    Effect.gen(function*() {
      const stopped = yield* once("background", "key", "sleep 60 &")
      assert.strictEqual(stopped.code, 76)
      assert.match(stopped.stderr, /stopped sleep .*\n.*`wait` for them\n$/)
      assert.deepInclude(yield* once("background", "key", "echo ran &"), { code: 0, stdout: "ran\n" })
      assert.isTrue(yield* isComplete("background"))
    }), slow)

  it.effect("a missing, empty or long key, and each contradicting option, is a usage error", () =>
    Effect.gen(function*() {
      const keys = [
        ["--once"],
        ["--once", ""],
        ["--once", " "],
        ["--once="],
        ["--once", "é".repeat(65)],
        ["--once", "a\r"]
      ]
      const options = ["--lock=other", "--shared", "--permits=2", "--take=2", "--at-least=1m"]
      for (const flags of [...keys, ...options.map((option) => ["--once=key", option])]) {
        const { code } = yield* holdfast(
          "run",
          `--nodes=${(yield* node).rpc}`,
          "-l",
          "bad",
          ...flags,
          "--",
          "nice",
          "true"
        )
        assert.strictEqual(code, 64, flags.join(" "))
      }
      assert.isEmpty((yield* get("bad/history"))["history"])
    }))
})
