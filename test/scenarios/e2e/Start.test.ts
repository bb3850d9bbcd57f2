/**
 * `holdfast start` as a user or a service manager sees it: its output, how it stops, and how it reports a failed start
 * (one message, an exit code, no stack trace).
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { occupy } from "../../support/FreePorts.ts"
import { appendingStderrTo, runToEnd } from "../../support/Holdfast.ts"
import { acquire } from "../../support/Locks.ts"
import { makeNodes, settled, tempDir } from "../../support/TestCluster.ts"
import { argsOf, make } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { makeCollector, treeOf } from "../tracing/Collector.ts"

/** Preloaded into a node: on SIGUSR2, writes three lines and throws. */
const crashOnSignal = `process.on("SIGUSR2", () => {
  for (const line of ["one", "two", "three"]) console.error(line)
  throw new Error("a bug")
})`

describe("A running node", { concurrent: true }, () => {
  it.live("after an uncaught exception, a node writes its buffered log lines and the stack, and exits with 1", () =>
    Effect.gen(function*() {
      const directory = yield* tempDir
      const [preload, output] = [join(directory, "crash.cjs"), join(directory, "output")]
      writeFileSync(preload, crashOnSignal)
      const within = ["env", `NODE_OPTIONS=--require=${preload}`, ...appendingStderrTo(output)]
      const [node] = yield* makeNodes(1, [], () => within)
      const { ended, kill } = yield* node.start
      yield* kill("SIGUSR2")
      assert.strictEqual((yield* ended).code, 1)
      assert.match(readFileSync(output, "utf8"), /^two\nthree\n[^]*^Error: a bug\n +at /m)
    }))

  it.live("a node prints its addresses, and exits with 0 on SIGTERM and SIGINT and with 129 on SIGHUP", () =>
    Effect.forEach(
      [["SIGTERM", 0], ["SIGINT", 0], ["SIGHUP", 129]] as const,
      ([signal, code]) =>
        Effect.gen(function*() {
          const [node] = yield* makeNodes(1)
          const holdfast = yield* node.start
          assert.strictEqual(
            holdfast.stdout(),
            `node1 listens: http 127.0.0.1:${node.httpPort}, raft 127.0.0.1:${node.raftPort}, ` +
              `rpc 127.0.0.1:${node.rpcPort}, data ${node.dataDir}\n`
          )
          const signaledAt = performance.now()
          yield* holdfast.kill(signal)
          // npm forwards a Ctrl-C that the terminal has already sent. The duplicate has no effect.
          yield* holdfast.kill(signal)
          assert.deepStrictEqual(yield* holdfast.ended, { code, signal: null })
          // After this time the node would have been terminated forcibly.
          assert.isBelow(performance.now() - signaledAt, 10_000)
        }),
      { concurrency: "unbounded", discard: true }
    ))

  it.live("a node logs and ignores SIGUSR1 and SIGUSR2", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1, [], () => ["env", "NODE_OPTIONS=--inspect-port=0"])
      const { kill } = yield* node.start
      for (const signal of ["SIGUSR1", "SIGUSR2"] as const) {
        yield* kill(signal)
        yield* until(`the node logs ${signal}`, Effect.sync(() => node.said().includes(`ignoring ${signal}`) || null))
      }
      yield* node.ready
      assert.notInclude(node.said(), "Debugger")
    }))

  it.live("a node stops at the end of standard input only with --until-stdin-ends", () =>
    Effect.gen(function*() {
      const [one] = yield* makeNodes(1)
      const bound = yield* make({ ...one, flags: ["--until-stdin-ends"] })
      const [free] = yield* makeNodes(1)
      yield* Effect.all([bound.start, free.start], { concurrency: "unbounded" })
      yield* bound.process().closeStdin
      yield* free.process().closeStdin
      assert.deepStrictEqual(yield* bound.process().ended, { code: 0, signal: null })
      yield* settled([free])
    }))

  it.live("a node keeps running when its output is closed", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1)
      const holdfast = yield* node.start
      yield* settled([node])
      yield* holdfast.closeOutput
      // The node logs a connection that sends an invalid handshake.
      for (let attempt = 0; attempt < 3; attempt++) yield* sendInvalidHandshake(node.raftPort)
      assert.strictEqual((yield* acquire(node, "a", { ttlMs: 1_000 })).status, 200)
      assert.isTrue(node.isRunning())
    }))

  it.live("a node exports every span to the collector that its environment specifies", () =>
    Effect.gen(function*() {
      const { endpoint, spans } = yield* makeCollector
      const names = [`OTEL_EXPORTER_OTLP_ENDPOINT=${endpoint}`, "OTEL_EXPORTER_OTLP_PROTOCOL=http/json"]
      const [place] = yield* makeNodes(1)
      const node = yield* make({ ...place, within: ["env", ...names] })
      yield* node.start
      yield* settled([node])
      assert.strictEqual((yield* acquire(node, "a", { ttlMs: 1_000 })).status, 200)
      yield* node.kill("SIGTERM")
      const ofAcquire = spans.filter(({ traceId }) =>
        traceId === spans.find(({ name }) => name.endsWith("/acquire"))?.traceId
      )
      assert.deepStrictEqual(treeOf(ofAcquire, ({ instance, name }) => `${name} of ${instance}`), [
        "POST /v1/locks/:name/acquire of node1",
        "  raft.propose of node1",
        "    lock.apply of node1",
        "    lock.grant of node1",
        "    raft.append of node1"
      ])
    }))
})

describe("A node that cannot start", { concurrent: true }, () => {
  it.live("a node that cannot listen reports which port is in use", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1)
      yield* occupy(node.httpPort)
      const http = yield* runToEnd(argsOf(node))
      assert.deepStrictEqual(http, {
        code: 1,
        signal: null,
        stdout: "",
        stderr: `holdfast: Cannot serve HTTP on 127.0.0.1:${node.httpPort}: port ${node.httpPort} is in use. ` +
          "Stop the process that listens on it, or choose another port for HTTP.\n"
      })
      yield* occupy(node.raftPort)
      const raft = yield* runToEnd(argsOf(node))
      assert.deepStrictEqual(raft, {
        code: 1,
        signal: null,
        stdout: "",
        stderr: `holdfast: cannot listen for peers on 127.0.0.1:${node.raftPort}: the port is in use; ` +
          "stop the program that uses it, or choose another Raft port\n"
      })
    }).pipe(Effect.scoped))

  it.live("with HOLDFAST_JOIN=true, a node does not bootstrap a cluster of its own", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1)
      const { stderr } = yield* runToEnd(argsOf(node!), { env: { HOLDFAST_JOIN: "true" }, timeoutMillis: 60_000 })
      assert.include(stderr, "must list a member of the cluster to join")
    }))

  it.live("a node reports all invalid settings at once, from any source", () =>
    Effect.gen(function*() {
      const directory = yield* tempDir
      const file = join(directory, "holdfast.json")
      writeFileSync(file, JSON.stringify({ nodeId: "node1", peers: ["node1@127.0.0.1:9081"], rpcPort: 8081.5 }))
      const { code, stderr } = yield* runToEnd(["start", "--config", file, "--http-port=x"], {
        env: { HOLDFAST_HEARTBEAT_MILLIS: "0" }
      })
      assert.strictEqual(code, 1)
      assert.strictEqual(
        stderr,
        [
          "holdfast: 3 settings are wrong:",
          `  httpPort is "x" (from --http-port), but must be a port, from 1 to 65535`,
          `  rpcPort is 8081.5 (from "rpcPort" in ${file}), but must be a port, from 1 to 65535`,
          `  heartbeatMillis is "0" (from HOLDFAST_HEARTBEAT_MILLIS), but must be whole milliseconds, ` +
          "from 1 to 2147483647",
          ""
        ].join("\n")
      )
    }))
})

describe("A usage error", { concurrent: true }, () => {
  it.live("a usage error prints one or two lines on stderr, and exits with code 64", () =>
    Effect.gen(function*() {
      const calls = [
        { args: ["start", "--profile", "node9"], words: /Invalid value for flag --profile: "node9"/ },
        { args: ["start", "--htpp-port", "1"], words: /Unrecognized flag: --htpp-port[^]*--http-port/ },
        { args: ["strat"], words: /Unknown subcommand "strat"[^]*start/ },
        { args: ["dev", "--nodes", "2"], words: /--nodes[^]*1, 3, 5 or 7; an even number adds no fault tolerance/ }
      ]
      const answers = yield* Effect.forEach(calls, ({ args }) => runToEnd(args), { concurrency: 2 })
      for (const [index, { code, stderr, stdout }] of answers.entries()) {
        assert.deepStrictEqual({ code, stdout }, { code: 64, stdout: "" })
        assert.match(stderr, calls[index]?.words ?? /never/)
        assert.match(stderr, /^holdfast: see holdfast( start| dev)? --help$/m)
      }
    }))
})

/** Sends data that is not a valid peer handshake. */
const sendInvalidHandshake = (port: number): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const socket = connect(port, "127.0.0.1", () => socket.end("knock"))
    socket.on("error", () => {})
    socket.on("close", () => resume(Effect.void))
    socket.resume()
  })
