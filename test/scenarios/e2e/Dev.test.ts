/**
 * `holdfast dev`: a local cluster of processes. However the command ends, no node outlives it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import {
  type DevSetup,
  infoMessagesOf,
  makePlace,
  readDevJson,
  startDev,
  warningsOf
} from "../../support/DevCluster.ts"
import { occupy } from "../../support/FreePorts.ts"
import { type Holdfast, isAlive, run, runToEnd, untilPrints } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { sourceLauncher } from "../../support/Program.ts"
import * as TestNode from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const pidsOf = (setup: DevSetup) =>
  Effect.map(readDevJson(setup), ({ nodes }) => nodes.flatMap(({ pid }) => pid === null ? [] : [pid]))

const untilGone = (pids: ReadonlyArray<number>) =>
  until(`${pids.join()} have ended`, Effect.sync(() => pids.some(isAlive) ? null : true))

/** After dev has seen the first node exit, runs that node in another terminal, stops it, and makes its start fail. */
const checkManualStart = Effect.fnUntraced(function*({ dataDir, firstPorts }: DevSetup, dev: Holdfast) {
  const at = (position: number) => `http://127.0.0.1:${firstPorts.http + position}`
  const peers = [0, 1, 2].map((position) => `node${position + 1}@127.0.0.1:${firstPorts.raft + position}`).join(",")
  const { http: httpPort, raft: raftPort, rpc: rpcPort } = firstPorts
  const setup = { nodeId: "node1", httpPort, raftPort, rpcPort, dataDir: join(dataDir, "node1"), peers }
  const stateIs = (state: string) =>
    until(
      `node1 is ${state}`,
      Effect.map(
        request("GET", `${at(1)}/dev/state`),
        ({ body }) => JSON.stringify(body).includes(`{"nodeId":"node1","state":"${state}"}`) ? true : null
      )
    )
  const start = request("POST", `${at(1)}/dev/nodes`, { nodeId: "node1", action: "start" })
  yield* stateIs("stopped")
  const byHand = yield* TestNode.make(setup)
  yield* byHand.start
  yield* stateIs("elsewhere")
  const rejected = yield* start
  assert.strictEqual(rejected.status, 409)
  assert.match(
    String(rejected.body["detail"]),
    /^node1 is running in another terminal, outside this holdfast dev: stop it there/
  )
  const devFlags = yield* until(
    "node1 has the state of all nodes",
    Effect.map(byHand.request("GET", "/cluster/overview"), ({ body }) => {
      const nodes = Object.values(Object(body["nodes"])).map((node) => [Object(node).nodeId, Object(node).view?.dev])
      return nodes.some(([, dev]) => dev === undefined) ? null : nodes
    })
  )
  assert.deepStrictEqual(devFlags, [["node1", false], ["node2", true], ["node3", true]])
  yield* byHand.kill("SIGTERM")
  yield* stateIs("stopped")
  yield* Effect.scoped(Effect.andThen(
    occupy(httpPort),
    Effect.map(start, ({ body, status }) => {
      assert.strictEqual(status, 409)
      assert.match(String(body["detail"]), /^node1 exited with code 1: Cannot serve HTTP on .* is in use/)
    })
  ))
  yield* until("dev logs the failed start", Effect.sync(() => warningsOf(dev).length === 2 ? true : null))
})

const jsonArguments = (dataDir: string, nodes: number): ReadonlyArray<string> => [
  "dev",
  `--nodes=${nodes}`,
  ...["http", "raft", "rpc"].map((name) => `--${name}-port=0`),
  `--data-dir=${dataDir}`,
  "--json"
]

/** Returns the setup of a cluster that has committed an entry and has stopped. */
const withStoredCluster = Effect.fnUntraced(function*(nodes: number) {
  const setup = yield* makePlace(nodes)
  const dev = yield* startDev(setup)
  const url = `http://127.0.0.1:${setup.firstPorts.http}/v1/locks/a/acquire`
  assert.strictEqual((yield* request("POST", url, { ttlMs: 1_000 })).status, 200)
  yield* dev.kill("SIGTERM")
  yield* dev.ended
  return setup
})

describe("holdfast dev", { concurrent: true }, () => {
  it.live("with more nodes than the cluster in its directory has, dev runs that cluster and warns", () =>
    Effect.gen(function*() {
      const { dataDir } = yield* withStoredCluster(1)
      const dev = yield* run(jsonArguments(dataDir, 3))
      yield* untilPrints(dev, /\n/)
      const isSizeWarning = (line: string) => line.startsWith(`${dataDir} holds a cluster of 1 node;`)
      yield* until("dev logs the warning", Effect.sync(() => warningsOf(dev).some(isSizeWarning) || null))
    }))

  it.live("with port 0 and --json, dev prints only the addresses of a node that serves", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(1)
      const dev = yield* run(jsonArguments(setup.dataDir, 1))
      yield* untilPrints(dev, /\n/)
      const written = yield* readDevJson(setup)
      assert.deepStrictEqual(JSON.parse(dev.stdout()), written)
      const url = `http://${written.nodes[0]!.http}/v1/locks/a/acquire`
      assert.strictEqual((yield* request("POST", url, { ttlMs: 1_000 })).status, 200)
    }))

  it.live("dev prints each node's address, reports a dead node without restarting it, and stops on Ctrl-C", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(3)
      const dev = yield* startDev(setup)
      const { http, raft, rpc } = setup.firstPorts
      const { nodes, pid } = yield* readDevJson(setup)
      assert.strictEqual(pid, dev.pid)
      assert.deepStrictEqual(
        nodes,
        [0, 1, 2].map((position) => ({
          nodeId: `node${position + 1}`,
          pid: nodes[position]?.pid ?? null,
          http: `127.0.0.1:${http + position}`,
          raft: `127.0.0.1:${raft + position}`,
          rpc: `127.0.0.1:${rpc + position}`,
          dataDir: join(setup.dataDir, `node${position + 1}`)
        }))
      )
      for (const node of nodes) {
        assert.isTrue(isAlive(node.pid ?? 0))
        assert.match(dev.stdout(), new RegExp(`^${node.nodeId} +${node.pid} +http://${node.http} +${node.raft} `, "m"))
        assert.deepInclude((yield* request("GET", `http://${node.http}/cluster/status`)).body, { nodeId: node.nodeId })
      }
      yield* until("a node's line", Effect.sync(() => dev.stderr().includes(`"node":"node2"`) ? true : null))
      assert.deepStrictEqual(infoMessagesOf(dev), ["Starting 3 nodes"])

      const [victim, ...others] = yield* pidsOf(setup)
      process.kill(victim ?? 0, "SIGKILL")
      yield* until(
        "dev.json omits the dead node",
        Effect.map(pidsOf(setup), ({ length }) => length === 2 ? true : null)
      )
      yield* until("dev logs a warning", Effect.sync(() => warningsOf(dev).length > 0 ? true : null))
      yield* Effect.sleep(300)
      assert.deepStrictEqual(warningsOf(dev), ["node1 was killed by SIGKILL; it will not be restarted"])
      assert.deepStrictEqual(yield* pidsOf(setup), others)
      yield* checkManualStart(setup, dev)

      yield* dev.kill("SIGINT")
      assert.deepStrictEqual(yield* dev.ended, { code: 0, signal: null })
      assert.deepStrictEqual(yield* pidsOf(setup), [])
      assert.isFalse(others.some(isAlive))
      assert.deepStrictEqual(infoMessagesOf(dev), [
        "Starting 3 nodes",
        "node1 is running in another terminal, outside this holdfast dev: it can only be stopped there",
        "node1, which was started in another terminal, has stopped",
        `Stopped; the data remains in ${setup.dataDir}`
      ])
      assert.lengthOf(warningsOf(dev), 2)
    }))

  it.live("dev starts without a node whose disk was replaced, and its nodes exit when it is killed", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(3)
      const first = yield* startDev(setup)
      // By then all three nodes are connected, so their disks are already recorded.
      const { nodes: [node1] } = yield* readDevJson(setup)
      const granted = yield* request("POST", `http://${node1?.http}/v1/locks/a/acquire`, { ttlMs: 60_000 })
      assert.strictEqual(granted.status, 200)
      const stopped = yield* pidsOf(setup)
      yield* first.kill("SIGTERM")
      assert.deepStrictEqual(yield* first.ended, { code: 0, signal: null })
      assert.isFalse(stopped.some(isAlive))
      rmSync(join(setup.dataDir, "node2"), { recursive: true })
      const dev = yield* startDev(setup)
      assert.match(dev.stdout(), /^node2 +- +exited /m)
      assert.match(dev.stdout(), /^node1 +\d+ +http:/m)
      const { body } = yield* request("GET", `http://${node1?.http}/cluster/status`)
      assert.isString(body["leaderId"])
      yield* until("dev logs a warning", Effect.sync(() => warningsOf(dev).length > 0 ? true : null))
      assert.match(
        warningsOf(dev)[0] ?? "",
        /^node2 exited with code 1: disk replaced: .*; it will not be restarted$/
      )
      const left = yield* pidsOf(setup)
      assert.lengthOf(left, 2)
      yield* dev.kill("SIGKILL")
      yield* untilGone(left)
      assert.deepStrictEqual(yield* dev.ended, { code: null, signal: "SIGKILL" })
    }))

  it.live("dev runs from the source of a clone, and exits when all nodes have exited", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(1)
      const dev = yield* startDev(setup, { program: [process.execPath, sourceLauncher] })
      for (const pid of yield* pidsOf(setup)) process.kill(pid, "SIGTERM")
      assert.deepStrictEqual(yield* dev.ended, { code: 1, signal: null })
      assert.deepStrictEqual(warningsOf(dev), [])
      assert.include(infoMessagesOf(dev), "node1 exited with code 0; it will not be restarted")
      assert.match(dev.stderr(), /^holdfast: all nodes have exited$/m)
    }))

  it.live("a dev cluster keeps authentication and its administrator key after one start with --secure", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(1)
      const nodes = `127.0.0.1:${setup.firstPorts.rpc}`
      const whoami = Effect.fnUntraced(function*(dev: Holdfast) {
        const [, file] = /^ {2}export HOLDFAST_KEY_FILE='(.*)'$/m.exec(dev.stdout()) ?? []
        return yield* runToEnd(["key", "whoami", `--nodes=${nodes}`], { env: { HOLDFAST_KEY_FILE: file ?? "" } })
      })
      const first = yield* startDev({ ...setup, args: [...setup.args, "--secure"] })
      const { code, stdout } = yield* whoami(first)
      assert.strictEqual(code, 0)
      assert.match(stdout, /^admin, key \w+\. Permissions: admin$/m)
      yield* first.kill("SIGTERM")
      yield* first.ended
      assert.deepInclude(yield* whoami(yield* startDev(setup)), { code, stdout })
    }))

  it.live("dev --secure enables authentication on an existing cluster", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(3)
      const stop = (dev: Holdfast) => Effect.andThen(dev.kill("SIGTERM"), dev.ended)
      const listLocks = request("GET", `http://127.0.0.1:${setup.firstPorts.http}/v1/locks`)
      yield* stop(yield* startDev(setup))
      // The state that an earlier release leaves behind.
      yield* runToEnd(["cluster-key", "new", join(setup.dataDir, "cluster.pem")])
      const open = yield* startDev(setup)
      assert.match(
        open.stdout(),
        /^Authentication is disabled, so clients need no key: .* use --secure\.$/m
      )
      assert.strictEqual((yield* listLocks).status, 200)
      yield* stop(open)
      const secure = yield* startDev({ ...setup, args: [...setup.args, "--secure"] })
      assert.notInclude(secure.stdout(), "Authentication is disabled")
      assert.strictEqual((yield* listLocks).status, 401)
    }))

  it.live("dev allows one cluster per data directory, and stops on SIGHUP", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(1)
      const { dataDir } = setup
      const dev = yield* startDev(setup)
      const second = yield* runToEnd([...(yield* makePlace(1)).args.slice(0, -1), `--data-dir=${dataDir}`])
      assert.deepStrictEqual(second, {
        code: 1,
        signal: null,
        stdout: "",
        stderr: `holdfast: another holdfast dev is using ${dataDir}; stop it (its pid is in ${dataDir}/dev.json), ` +
          "or choose another directory with --data-dir\n"
      })
      assert.strictEqual((yield* readDevJson(setup)).pid, dev.pid)
      const pids = yield* pidsOf(setup)
      assert.isTrue(pids.every(isAlive))
      yield* dev.kill("SIGHUP")
      assert.deepStrictEqual(yield* dev.ended, { code: 0, signal: null })
      assert.isFalse(pids.some(isAlive))
    }))
})

describe("A dev cluster that cannot start", { concurrent: true }, () => {
  it.live("dev starts no node and creates no files if a port is in use", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(3)
      const { http, raft } = setup.firstPorts
      yield* occupy(http + 1)
      yield* occupy(raft + 2)
      const { code, stderr, stdout } = yield* runToEnd(setup.args)
      assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
      assert.strictEqual(
        stderr,
        `holdfast: nothing was started: cannot listen on 127.0.0.1 at ${http + 1} (HTTP of node2, in use), ` +
          `${raft + 2} (Raft of node3, in use); choose other ports with --http-port, --raft-port, --rpc-port\n`
      )
      assert.isFalse(existsSync(join(setup.dataDir, "dev.json")))
      assert.isFalse(existsSync(join(setup.dataDir, "node1")))
    }))

  it.live("with too few nodes for the cluster in its directory, dev fails and names the cluster's size", () =>
    Effect.gen(function*() {
      const { dataDir } = yield* withStoredCluster(3)
      const { code, stderr, stdout } = yield* runToEnd(jsonArguments(dataDir, 1))
      assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
      assert.include(stderr, `holdfast: no leader was elected: ${dataDir} holds a cluster of 3 nodes;`)
    }))

  it.live("with --json, dev fails instead of printing the addresses of a cluster without a leader", () =>
    Effect.gen(function*() {
      const { dataDir } = yield* withStoredCluster(3)
      for (const lost of ["node2", "node3"]) rmSync(join(dataDir, lost), { recursive: true })
      const { code, stderr, stdout } = yield* runToEnd(jsonArguments(dataDir, 3))
      assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
      assert.include(stderr, "holdfast: no leader was elected\n")
    }))

  it.live("if one node fails to start, dev stops all nodes and exits with that node's error", () =>
    Effect.gen(function*() {
      const setup = yield* makePlace(3)
      mkdirSync(setup.dataDir)
      writeFileSync(join(setup.dataDir, "node2"), "")
      const { code, stderr, stdout } = yield* runToEnd(setup.args)
      assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
      const [, words] = /^holdfast: (.*)$/m.exec(stderr) ?? []
      assert.match(words ?? "", /^node2 exited with code 1: The data directory .*node2 cannot be written/)
      assert.deepStrictEqual(yield* pidsOf(setup), [])
    }))
})
