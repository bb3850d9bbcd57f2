/**
 * The examples against a real node, each run as if on several hosts: the cron job runs once, one worker leads at a
 * time, and the other examples never overlap.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import * as RealNode from "../../cli/support/RealNode.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { type Process, untilPrints } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until, untilResult } from "../../support/Until.ts"
import { runExample, startExample } from "./runExample.ts"

/** Allows for a busy machine. */
const slow = 90_000

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("The examples", (it) => {
  const env = Effect.map(RealNode.RealNode, ({ rpc }) => ({ HOLDFAST_NODES: rpc }))

  it.effect(
    "a cron job on three hosts runs once, and a failed one is retried",
    () =>
      Effect.gen(function*() {
        const log = join(yield* tempDir, "log")
        // A zone in which it is about noon, so that the date does not change during the test.
        const TZ = `NOON${new Date().getUTCHours() - 12}`
        const host = runExample("cron.sh", { ...yield* env, TZ }, [
          "report",
          "sh",
          "-c",
          `echo "ran with $HOLDFAST_TOKEN" >> '${log}'`
        ])
        const ends = [yield* host, yield* host, yield* host]
        assert.deepStrictEqual(ends.map(({ code }) => code), [0, 0, 0], JSON.stringify(ends))
        assert.match(readFileSync(log, "utf8"), /^ran with \d+\n$/)
        const failing = yield* runExample("cron.sh", yield* env, ["other", "sh", "-c", "exit 5"])
        assert.strictEqual(failing.code, 5)
        const retry = yield* runExample("cron.sh", yield* env, ["other", "echo", "ran"])
        assert.deepInclude(retry, { code: 0, stdout: "ran\n", stderr: "" })
      }),
    slow
  )

  it.effect(
    "two runs of deploy.sh get different tokens, and effect-service.ts publishes under its lock",
    () =>
      Effect.gen(function*() {
        const ends = yield* Effect.all(
          ["a", "b"].map((each) =>
            Effect.flatMap(env, (nodes) => runExample("deploy.sh", { ...nodes, TAKES: "0.3" }, [each]))
          ),
          { concurrency: 2 }
        )
        const tokens = ends.map((result) => {
          assert.strictEqual(result.code, 0, result.stderr)
          return /^deploying (a|b), with token (\d+)\ndeployed \1\n$/.exec(result.stdout)?.[2]
        })
        assert.isDefined(tokens[0])
        assert.notStrictEqual(tokens[0], tokens[1])
        const { code, stderr, stdout } = yield* runExample("effect-service.ts", yield* env, ["ann"])
        assert.strictEqual(code, 0, stderr)
        assert.match(stdout, /^ann is publishing 2026-01-31 with token \d+\nann has published 2026-01-31\n$/)
      }),
    slow
  )

  it.effect(
    "terraform.sh rejects a second run with the holder's name, and stops Terraform on a force-release",
    () =>
      Effect.gen(function*() {
        const folder = yield* tempDir
        const script = "#!/bin/sh\ntrap 'echo ends in order; exit 1' TERM\necho \"$@\"\nwhile :; do sleep 0.1; done\n"
        writeFileSync(join(folder, "terraform"), script, { mode: 0o755 })
        const spawnOptions = { ...yield* env, PATH: [folder, process.env["PATH"]].join(delimiter) }
        const first = yield* startExample("terraform.sh", spawnOptions, ["apply", "-auto-approve"])
        yield* until(
          "terraform has started",
          Effect.sync(() => first.stdout().includes("apply -auto-approve") ? true : null)
        )
        const second = yield* runExample("terraform.sh", spawnOptions, ["apply"])
        assert.deepInclude(second, { code: 75, stdout: "" })
        assert.match(second.stderr, /"tfstate\/prod" is held by/)
        yield* runToEnd(["free", "tfstate/prod"], { env: yield* env })
        yield* until("terraform has exited", Effect.map(first.ended, ({ code }) => code))
        assert.include(first.stdout(), "ends in order")
      }),
    slow
  )

  it.effect(
    "pool.ts gives two clients different members, and a third the member that becomes free",
    () =>
      Effect.gen(function*() {
        const { http } = yield* RealNode.RealNode
        const client = Effect.flatMap(env, (nodes) => startExample("pool.ts", nodes, ["600"]))
        const memberOf = (running: Process) => Effect.map(untilPrints(running, /gpu\d/), ([member]) => member)
        const [first, second] = [yield* client, yield* client]
        assert.sameMembers([yield* memberOf(first), yield* memberOf(second)], ["gpu0", "gpu1"])
        const third = yield* client
        yield* untilResult(request("GET", `http://${http}/v1/locks/gpus`), ({ body }) => body["queueLength"] === 1)
        assert.strictEqual(third.stdout(), "")
        yield* second.kill("SIGTERM")
        assert.strictEqual(yield* memberOf(third), yield* memberOf(second))
        assert.strictEqual((yield* second.ended).code, 1)
      }),
    slow
  )

  it.effect(
    "release-elsewhere.ts holds a lock between two processes, and an old grant does not release a later holder",
    () =>
      Effect.gen(function*() {
        const [{ http }, folder] = [yield* RealNode.RealNode, yield* tempDir]
        const run = (step: string, file: string) =>
          runExample("release-elsewhere.ts", { HOLDFAST_HTTP: `http://${http}` }, [step, join(folder, file)])
        const steps = [
          ["acquire", "first", 0, /^deploying with token \d+\n$/],
          ["acquire", "second", 1, /lock-held/],
          ["release", "first", 0, /^released\n$/],
          ["acquire", "second", 0, /^deploying/],
          ["release", "first", 0, /^released\n$/],
          ["acquire", "third", 1, /lock-held/]
        ] as const
        for (const [step, file, expectedCode, output] of steps) {
          const { code, stderr, stdout } = yield* run(step, file)
          assert.match(stdout + stderr, output)
          assert.strictEqual(code, expectedCode)
        }
        yield* request("POST", `http://${http}/v1/locks/staging/free`, { withinMs: 0 })
        const late = yield* run("release", "second")
        assert.strictEqual(late.code, 1)
        assert.match(late.stderr, /not-holder/)
      }),
    slow
  )

  it.effect(
    "worker.ts processes elect one leader, and elect another when the leader resigns or crashes",
    () =>
      Effect.gen(function*() {
        const workers = yield* Effect.forEach(
          ["a", "b", "c", "d"],
          (name) => Effect.flatMap(env, (nodes) => startExample("worker.ts", nodes, [name]))
        )
        const another = (but: ReadonlyArray<unknown>) =>
          until(
            "another worker is the leader",
            Effect.sync(() =>
              workers.find((each) => !but.includes(each) && / is the leader, /.test(each.stdout())) ?? null
            )
          )
        const first = yield* another([])
        const standby = workers.find((each) => each !== first)!
        const { http } = yield* RealNode.RealNode
        const isWaitedFor = Effect.promise(async () => {
          const lock = await (await fetch(`http://${http}/v1/locks/elections%2Freports`)).json() as {
            readonly queueLength: number
          }
          return lock.queueLength === 3 ? true : null
        })
        yield* until("the others stand by", isWaitedFor)
        yield* standby.kill("SIGTERM")
        yield* until("a standby exits on SIGTERM", Effect.map(standby.ended, ({ code }) => code))
        assert.deepStrictEqual([(yield* standby.ended).code, standby.stdout()], [0, ""])
        yield* first.kill("SIGTERM")
        yield* until("the leader resigns", Effect.sync(() => first.stdout().includes("resigns") ? true : null))
        const second = yield* another([first])
        yield* second.kill("SIGKILL")
        yield* another([first, second])
        const led = workers.filter((each) => each !== standby)
        const tokens = led.map(({ stdout }) => Number(/token (\d+)/.exec(stdout())?.[1]))
        assert.strictEqual(new Set(tokens).size, 3, `${tokens}`)
      }),
    slow
  )
})
