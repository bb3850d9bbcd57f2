/**
 * `holdfast run` as a real process against a real node: its exit codes, its signal handling, and that its command ends
 * before another client acquires the lock.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { connect } from "node:net"
import { pipeline } from "node:stream"
import { LockClient } from "../../../src/client/LockClient.ts"
import { type Holdfast, run, runToEnd } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { listenPaused } from "../../support/Listener.ts"
import { launcher } from "../../support/Program.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { canBeNumbered, hasProcFs, marked, newMark, untilMarked } from "../support/Processes.ts"
import * as RealNode from "../support/RealNode.ts"
import { killMarked } from "../support/Supervised.ts"

/** A generous timeout, for processes on a busy machine. */
const slow = 90_000

const viewOf = (node: RealNode.RealNode["Service"], name: string) =>
  Effect.map(request("GET", `http://${node.http}/v1/locks/${name}`), ({ body }) => body)

const untilQueued = (node: RealNode.RealNode["Service"], name: string, length: number) =>
  until(
    `${length} wait for ${name}`,
    Effect.map(viewOf(node, name), (view) => view["queueLength"] === length ? true : null)
  )

/** Holds a lock from this process until the scope closes. */
const hold = Effect.fnUntraced(function*(node: RealNode.RealNode["Service"], name: string) {
  const client = yield* Layer.build(LockClient.layerRpc({ nodes: [node.rpc], label: "the test" }))
  return yield* Context.get(client, LockClient).acquire(name)
})

const sleeper = (mark: string) => ["sh", "-c", `trap '' TERM INT; sleep ${mark} & wait; wait; sleep ${mark}`]

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast run", (it) => {
  const started = (args: ReadonlyArray<string>, command: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => run(["run", `--nodes=${rpc}`, ...args, "--", ...command]))
  const ended = (args: ReadonlyArray<string>, command: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => runToEnd(["run", `--nodes=${rpc}`, ...args, "--", ...command]))
  const codeOf = (holdfast: Holdfast) => Effect.map(holdfast.ended, ({ code }) => code)

  it.effect(
    "run passes the lock name and token to the command, and exits with the command's code",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const result = yield* ended(
          ["a b"],
          ["sh", "-c", `echo "$HOLDFAST_LOCK|$HOLDFAST_TOKEN|$1|$0"; exit 74`, "it's", "a 'b'"]
        )
        assert.match(result.stdout, /^a b\|[1-9]\d*\|a 'b'\|it's\n$/)
        assert.deepStrictEqual([result.code, result.stderr], [74, ""])
        assert.deepInclude(yield* viewOf(node, "a%20b"), { holders: [], queueLength: 0 })
      }),
    slow
  )

  it.effect(
    "run acquires several locks in a fixed order, and passes the tokens in flag order",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const print = ["sh", "-c", `echo "$HOLDFAST_LOCK|$HOLDFAST_TOKEN|$HOLDFAST_TOKENS"`]
        const result = yield* ended(["--lock=several/b", "-l", "several/a"], print)
        const [, first, ofB, ofA] = /^several\/b\|(\d+)\|(\d+) (\d+)\n$/.exec(result.stdout) ?? []
        assert.deepStrictEqual([result.code, result.stderr, first], [0, "", ofB])
        assert.isAbove(Number(ofB), Number(ofA))
        const mistaken = yield* ended(["several/b", "-l", "several/a"], print)
        assert.strictEqual(mistaken.code, 127)
        assert.match(mistaken.stderr, /^holdfast: several\/b: not found. .* use one --lock for each lock\n$/)
        yield* hold(node, "several/b")
        const rejected = yield* ended(["-l", "several/a", "-l", "several/b", "--wait=0"], print)
        assert.deepInclude(rejected, { code: 75, stdout: "" })
        assert.deepInclude(yield* viewOf(node, "several%2Fa"), { holders: [] })
        const nothing = yield* ended(["several/a"], [])
        assert.deepInclude(nothing, {
          code: 64,
          stderr: "holdfast: the command is missing: holdfast run NAME -- COMMAND\n"
        })
      }),
    slow
  )

  it.effect(
    "run --take-back signals the current holder, which can exit and queue again",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const script = `trap 'echo ends; exit 3' TERM; echo works; sleep 60 & wait`
        const old = yield* started(["deploy", "--label=old"], ["sh", "-c", script])
        yield* until("the first command has started", Effect.sync(() => old.stdout().includes("works") ? true : null))
        const next = yield* started(["deploy", "--label=new", "--take-back=60s"], ["sleep", "2"])
        assert.strictEqual(yield* codeOf(old), 3)
        const back = yield* ended(["deploy", "--label=old"], ["echo", "back"])
        assert.deepInclude(back, { code: 0, stdout: "back\n" })
        assert.strictEqual(yield* codeOf(next), 0)
        assert.deepInclude(yield* viewOf(node, "deploy"), { holders: [], queueLength: 0 })
      }),
    slow
  )

  it.effect(
    "run --take-back 0 force-releases only the grants that block the new acquire",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const take = (name: string, more: object) =>
          request("POST", `http://${node.http}/v1/locks/${name}/acquire`, { ttlMs: 600_000, ...more })
        const holdersOf = (name: string) =>
          Effect.map(
            viewOf(node, name),
            (view) => (view["holders"] as Array<{ label: string }>).map(({ label }) => label)
          )
        const preempt = (...args: ReadonlyArray<string>) =>
          Effect.map(ended([...args, "--take-back=0", "--wait=0"], ["true"]), ({ code, stderr }) => code || stderr)
        assert.strictEqual(yield* preempt("unheld"), "")
        yield* take("mutex", {})
        assert.strictEqual(yield* preempt("mutex"), "")
        for (const label of ["first", "second", "third"]) yield* take("pool", { permits: 3, label })
        // A conflicting limit fails before any holder is touched.
        assert.strictEqual(yield* preempt("pool", "--permits=2"), 1)
        assert.strictEqual(yield* preempt("pool", "--permits=3", "--take=2"), "")
        assert.deepStrictEqual([yield* holdersOf("mutex"), yield* holdersOf("pool")], [[], ["third"]])
      }),
    slow
  )

  it.effect("when two nested runs deadlock, one of them exits with 75", () =>
    Effect.gen(function*() {
      const { rpc } = yield* RealNode.RealNode
      const folder = yield* tempDir
      // Each requests its second lock once both hold their first.
      const then = (mine: string, other: string) => [
        "sh",
        "-c",
        `touch ${folder}/${mine}; until [ -e ${folder}/${other} ]; do sleep 0.05; done; exec "$0" "$@"`,
        process.execPath,
        launcher,
        "run",
        `--nodes=${rpc}`,
        `circle/${other}`,
        "--",
        "true"
      ]
      const both = yield* Effect.all([
        ended(["circle/a"], then("a", "b")),
        ended(["circle/b"], then("b", "a"))
      ], { concurrency: "unbounded" })
      assert.deepStrictEqual(both.map(({ code }) => code).toSorted(), [0, 75])
      assert.include(both.map(({ stderr }) => stderr).join(""), "cannot be granted because of a deadlock")
    }), slow)

  it.effect(
    "run --progress stops a hung command, but not a command that touches its heartbeat file",
    () =>
      Effect.gen(function*() {
        const beats = `for i in 1 2 3 4 5 6 7 8; do sleep 0.5; touch "$HOLDFAST_BEAT"; done`
        const [healthy, hangs] = yield* Effect.all([
          ended(["beats", "--progress=3s"], ["sh", "-c", beats]),
          // The lock is no longer renewed, so the command is stopped when the lease expires.
          ended(["hangs", "--progress=3s", "--ttl=5s"], ["sleep", "30"])
        ], { concurrency: "unbounded" })
        assert.deepInclude(healthy, { code: 0, stderr: "" })
        assert.strictEqual(hangs.code, 74)
        assert.match(hangs.stderr, /did not touch \$HOLDFAST_BEAT in time/)
      }),
    slow
  )

  it.effect(
    "run warns about invalid OpenTelemetry variables and still runs the command",
    () =>
      Effect.gen(function*() {
        const { rpc } = yield* RealNode.RealNode
        const env = {
          OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:1",
          OTEL_TRACES_SAMPLER: "xray",
          OTEL_EXPORTER_OTLP_TIMEOUT: "soon"
        }
        const result = yield* runToEnd(["run", `--nodes=${rpc}`, "traced", "--", "echo", "done"], { env })
        assert.deepInclude(result, { code: 0, stdout: "done\n" })
        assert.match(result.stderr, /^holdfast: OTEL_TRACES_SAMPLER is "xray", and is ignored/)
        assert.include(result.stderr, "dropping traces: the collector cannot be reached")
      }),
    slow
  )

  it.effect(
    "run exits with 75 without running the command if the lock is held beyond --wait",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        yield* hold(node, "taken")
        const now = yield* ended(["taken", "--wait=0"], ["echo", "ran"])
        const late = yield* ended(["taken", "--wait=1s"], ["echo", "ran"])
        assert.deepInclude(now, { code: 75, stdout: "" })
        assert.match(now.stderr, /^holdfast: "taken" is held by the test \(token \d+\)\n$/)
        assert.deepInclude(late, { code: 75, stdout: "", stderr: `holdfast: "taken" was not granted in time\n` })
        assert.deepInclude(yield* viewOf(node, "taken"), { queueLength: 0 })
      }),
    slow
  )

  it.effect(
    "run stops the command and exits with 74 after a force-release without a grace period",
    () =>
      Effect.gen(function*() {
        const { rpc } = yield* RealNode.RealNode
        const running = yield* Effect.forkChild(ended(["taken"], ["sh", "-c", "trap 'exit 0' TERM; sleep 60 & wait"]))
        const client = Context.get(yield* Layer.build(LockClient.layerRpc({ nodes: [rpc], label: "ops" })), LockClient)
        yield* until(
          "run holds the lock",
          Effect.map(client.get("taken"), ({ holders }) => holders.length > 0 ? true : null)
        )
        yield* client.free("taken", { within: 0, reason: "stuck" })
        const stderr = "holdfast: ops force-released \"taken\": stuck\n" +
          "holdfast: the lock was force-released without a grace period, and the command was stopped: " +
          "another client may hold it\n"
        assert.deepInclude(yield* Fiber.join(running), { code: 74, stderr })
      }),
    slow
  )

  it.effect("run prints the lock's holder while it waits, unless --quiet is given", () =>
    Effect.gen(function*() {
      const node = yield* RealNode.RealNode
      const { token } = yield* hold(node, "waited")
      const waits = (...args: ReadonlyArray<string>) => started(["waited", ...args], ["echo", "ran"])
      const quiet = yield* waits("--quiet")
      yield* untilQueued(node, "waited", 1)
      const verbose = yield* waits()
      yield* until("run reports that it is waiting", Effect.sync(() => verbose.stderr().includes("\n") ? true : null))
      assert.strictEqual(
        verbose.stderr(),
        `holdfast: waiting: "waited" is held by the test (token ${yield* token}), with 1 waiter\n`
      )
      assert.strictEqual(quiet.stderr(), "")
    }), slow)

  it.effect("a waiting run leaves the queue immediately when it receives a signal", () =>
    Effect.gen(function*() {
      const node = yield* RealNode.RealNode
      yield* hold(node, "busy")
      const mark = newMark()
      for (const [signal, code] of [["SIGINT", 130], ["SIGTERM", 143]] as const) {
        const waits = yield* started(["busy"], ["sleep", mark])
        yield* untilQueued(node, "busy", 1)
        yield* waits.kill(signal)
        assert.strictEqual(yield* codeOf(waits), code)
        assert.deepInclude(yield* viewOf(node, "busy"), { queueLength: 0 })
      }
      assert.deepStrictEqual(marked(mark), [])
    }), slow)

  it.effect(
    "run forwards a signal, names the process that outlives the command, and exits with the command's code",
    () =>
      Effect.gen(function*() {
        const mark = newMark()
        const runs = yield* started(["signalled"], ["sh", "-c", `trap 'exit 7' USR1; sleep ${mark} & wait`])
        yield* untilMarked(mark, 3)
        // By default, Node starts its debugger on this signal.
        yield* runs.kill("SIGUSR1")
        assert.strictEqual(yield* codeOf(runs), 7)
        assert.match(runs.stderr(), /^holdfast: stopped sleep \(PID \d+\), which outlived the command\n$/)
        assert.deepStrictEqual(marked(mark), [])
      }),
    slow
  )

  it.effect("run --signal-group stops the step of a script that traps SIGTERM", () =>
    Effect.gen(function*() {
      const mark = newMark()
      const runs = yield* started(["group", "--signal-group"], ["sh", "-c", `trap 'exit 7' TERM; sleep "$0"`, mark])
      yield* untilMarked(`sleep ${mark}`, 1)
      yield* runs.kill("SIGTERM")
      assert.strictEqual(yield* codeOf(runs), 7)
    }), slow)

  const isOverBeforeTheNextGrant = Effect.fnUntraced(function*(signal: "SIGKILL" | "SIGSTOP") {
    const node = yield* RealNode.RealNode
    const mark = newMark()
    const runs = yield* started([`safe-${signal}`, "--ttl=4s"], sleeper(mark))
    yield* untilMarked(mark, 3)
    yield* runs.kill(signal)
    yield* hold(node, `safe-${signal}`)
    // The CLI process itself has the mark in its arguments.
    assert.deepStrictEqual(marked(mark).filter(({ pid }) => pid !== runs.pid), [])
    yield* runs.kill("SIGCONT")
    return yield* codeOf(runs)
  }, Effect.scoped)

  it.effect.runIf(hasProcFs)(
    "if run is killed or frozen, its command has ended before the lock is granted again",
    () =>
      Effect.gen(function*() {
        const codes = yield* Effect.forEach(["SIGKILL", "SIGSTOP"] as const, isOverBeforeTheNextGrant, {
          concurrency: 2
        })
        assert.deepStrictEqual(codes, [null, 74])
      })
  )

  it.effect.runIf(hasProcFs)(
    "if run is frozen and its command exits at the warning, run names the pause as the cause",
    () =>
      Effect.gen(function*() {
        const mark = newMark()
        const runs = yield* started(["paused", "--ttl=4s"], ["sh", "-c", `exec sleep "$0"`, mark])
        // The mark alone also matches run and, before the lock is held, the fork that becomes its supervisor.
        yield* untilMarked(`sleep ${mark}`, 1)
        yield* runs.kill("SIGSTOP")
        yield* hold(yield* RealNode.RealNode, "paused")
        yield* runs.kill("SIGCONT")
        assert.strictEqual(yield* codeOf(runs), 74)
        assert.include(runs.stderr(), "this process was paused or blocked for")
      })
  )
})

describe.runIf(hasProcFs)("holdfast run without a cluster", () => {
  it.live("run exits with 69 without running the command if no node is reachable", () =>
    Effect.gen(function*() {
      const result = yield* runToEnd(["run", "--nodes=127.0.0.1:9", "lock", "--", "echo", "ran"])
      assert.deepInclude(result, { code: 69, stdout: "" })
      assert.include(result.stderr, "127.0.0.1:9")
    }), slow)

  it.live("an explicit --wait of run and acquire covers the first connection", () =>
    Effect.gen(function*() {
      const node = yield* RealNode.start(yield* tempDir)
      let isUp = false
      const { port } = yield* listenPaused((socket) =>
        isUp
          ? pipeline(socket, connect(Number(node.rpc.split(":")[1]), "127.0.0.1"), socket, () => {})
          : socket.destroy()
      )
      const nodes = `--nodes=127.0.0.1:${port}`
      const commands = (wait: string) => [["run", nodes, wait, "a", "true"], ["acquire", nodes, wait, "b", "--ttl=1m"]]
      for (const args of commands("--wait=600ms")) assert.strictEqual((yield* runToEnd(args)).code, 69)
      const waiting = yield* Effect.forEach(commands("--wait=2m"), (args) => run(args))
      for (const { stderr } of waiting) {
        yield* until("it waits", Effect.sync(() => stderr().includes("waiting: no node is reachable") || null))
      }
      isUp = true
      for (const { ended, stderr } of waiting) assert.strictEqual((yield* ended).code, 0, stderr())
    }), slow)

  it.live.runIf(canBeNumbered)(
    "after an outage, run renews a lost lock while a process survives SIGKILL",
    () =>
      Effect.gen(function*() {
        const [scope, folder, mark] = [yield* Scope.make(), yield* tempDir, newMark()]
        const stopped = yield* Scope.provide(RealNode.start(folder), scope)
        yield* killMarked(mark)
        const command = ["setpriv", "--reuid=12345", "sleep", mark]
        const within = ["setpriv", "--bounding-set=-kill"]
        const runs = yield* run(["run", `--nodes=${stopped.rpc}`, "--ttl=5s", "lock", "--", ...command], { within })
        const survivor = yield* until(
          "the command runs",
          Effect.sync(() => marked(mark).find(({ command }) => command.startsWith("sleep")) ?? null)
        )
        yield* Scope.close(scope, Exit.void)
        yield* until("run names the process", Effect.sync(() => runs.stderr().includes("cannot stop sleep") || null))
        const node = yield* RealNode.restart(folder, stopped)
        yield* Effect.sleep("7 seconds")
        assert.lengthOf((yield* viewOf(node, "lock"))["holders"] as Array<unknown>, 1)
        process.kill(survivor.pid, "SIGKILL")
        assert.strictEqual((yield* runs.ended).code, 74)
      }),
    slow
  )

  it.live(
    "run stops the command within the TTL and exits with 74 if the cluster goes down",
    () =>
      Effect.gen(function*() {
        const scope = yield* Scope.make()
        const node = yield* Scope.provide(RealNode.start(yield* tempDir), scope)
        const mark = newMark()
        const runs = yield* run(["run", `--nodes=${node.rpc}`, "--ttl=5s", "lock", "--", ...sleeper(mark)])
        yield* untilMarked(mark, 3)
        const from = performance.now()
        yield* Scope.close(scope, Exit.void)
        yield* untilMarked(mark, 0)
        assert.isBelow(performance.now() - from, 13_000)
        assert.strictEqual((yield* runs.ended).code, 74)
        assert.match(runs.stderr(), /Lost ".+" \(token \d+\): .+\.\n.*the lock was lost/)
        assert.match(runs.stderr(), /^(holdfast: .+\n)+$/)
      }),
    slow
  )
})
