/**
 * The administrative commands against a fake node: their text and JSON output, and the exit code of each failure.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { makeAdminRecorder } from "../server/FakeAdmin.ts"
import { holdfast } from "./support/running.ts"

const live = { excludeTestServices: true }
const recorder = makeAdminRecorder()

const call = (...args: ReadonlyArray<string>) =>
  Effect.flatMap(RpcTestServer.port, (port) => holdfast(...args, `--nodes=127.0.0.1:${port}`))

/** Starts another fake node for the duration of the scope, and returns its port. */
const portOf = (says: Exclude<RpcTestServer.Options["says"], undefined>, downgradeTarget?: string) =>
  Effect.flatMap(
    Layer.build(
      Layer.fresh(RpcTestServer.layer({ says, ...(downgradeTarget === undefined ? {} : { downgradeTarget }) }))
    ),
    (context) => Effect.provide(RpcTestServer.port, context)
  )

layer(RpcTestServer.layer({ recorder }), live)("Administrative commands", (it) => {
  it.effect("members list prints a table", () =>
    Effect.gen(function*() {
      const { code, stdout } = yield* call("members", "list")
      assert.strictEqual(code, 0)
      assert.deepStrictEqual(stdout.split("\n"), [
        "node   role    Raft            HTTP            RPC",
        "node1  voter   127.0.0.1:9081  127.0.0.1:8081  127.0.0.1:7081",
        "node2  leader  127.0.0.1:9082  127.0.0.1:8082  127.0.0.1:7082",
        "node3  voter   127.0.0.1:9083  127.0.0.1:8083  -"
      ])
    }))

  it.effect("members add, members remove and transfer-leader send their change and confirm it", () =>
    Effect.gen(function*() {
      recorder.changes.length = 0
      assert.deepStrictEqual(yield* call("members", "add", "node4", "[::1]:9084"), {
        code: 0,
        stdout: "Added node4 at [::1]:9084. It becomes a voter once it has caught up.",
        stderr: ""
      })
      assert.match((yield* call("members", "list")).stdout, /\nnode4 {2}learner {2}\[::1\]:9084/)
      assert.strictEqual((yield* call("members", "remove", "node4")).stdout, "Removed node4.")
      assert.strictEqual((yield* call("transfer-leader", "node1")).stdout, "node1 is the leader in term 5.")
      assert.strictEqual((yield* call("transfer-leader")).stdout, "node3 is the leader in term 6.")
      assert.deepStrictEqual(recorder.changes.map(([operation]) => operation), [
        "addMember",
        "removeMember",
        "transferLeadership",
        "transferLeadership"
      ])
    }))

  it.effect("--json prints the result as JSON", () =>
    Effect.gen(function*() {
      const json = (...args: ReadonlyArray<string>) =>
        Effect.map(call(...args, "--json"), ({ stdout }) => JSON.parse(stdout))
      assert.lengthOf((yield* json("members", "list"))["members"], 3)
      assert.deepStrictEqual(yield* json("members", "add", "a", "b:1"), { nodeId: "a", raft: "b:1" })
      assert.deepStrictEqual(yield* json("members", "remove", "a"), { nodeId: "a", removed: true })
      assert.include(yield* json("transfer-leader", "node2"), { leaderId: "node2" })
      const { nodes: [node] } = yield* json("status")
      assert.deepInclude(node.status, { nodeId: "node1", state: "FOLLOWER", term: 3 })
    }))

  it.effect("status shows reachable and unreachable nodes", () =>
    Effect.gen(function*() {
      const port = yield* RpcTestServer.port
      const { code, stdout } = yield* holdfast("status", `--nodes=127.0.0.1:${port},127.0.0.1:1`)
      assert.strictEqual(code, 0)
      const [head, answers, silent] = stdout.split("\n")
      assert.match(head ?? "", /^node {3}RPC +state +term {2}leader {2}committed {2}applied {2}last {2}up {2}version$/)
      assert.match(answers ?? "", /^node1 {2}127\.0\.0\.1:\d+ +FOLLOWER +3 +- +10 +9 +12 +1s {2}\d+\.\d+\.\d+$/)
      assert.match(silent ?? "", /^- {6}127\.0\.0\.1:1 +connection refused *$/)
    }))

  it.effect("status shows the cluster ID, and ignores a node without one", () =>
    Effect.gen(function*() {
      const ports = yield* Effect.all([portOf({ clusterId: "aaaa" }), portOf({}), portOf({ clusterId: "aaaa" })])
      const { stdout } = yield* holdfast("status", `--nodes=${ports.map((port) => `127.0.0.1:${port}`).join()}`)
      assert.match(stdout, /^node .*\n\nCluster ID: aaaa$/ms)
    }))

  it.effect("status names each cluster if the addresses reach several, and keeps its exit code and JSON", () =>
    Effect.gen(function*() {
      const ports = yield* Effect.forEach(
        ["aaaa", "bbbb", "aaaa"],
        (clusterId, at) => portOf({ clusterId, nodeId: `n${at}` })
      )
      const addresses = ports.map((port) => `127.0.0.1:${port}`)
      const warning = "WARNING: these addresses reach 2 different clusters.\n" +
        `  Cluster aaaa: n0 (${addresses[0]}), n2 (${addresses[2]})\n  Cluster bbbb: n1 (${addresses[1]})\n`
      const text = yield* holdfast("status", `--nodes=${addresses.join()}`)
      assert.deepStrictEqual([text.code, text.stdout.slice(0, warning.length)], [0, warning])
      assert.notInclude(text.stdout, "Cluster ID")
      const json = yield* holdfast("status", "--json", `--nodes=${addresses.join()}`)
      assert.deepStrictEqual([json.code, Object.keys(JSON.parse(json.stdout))], [0, ["nodes"]])
      assert.include(json.stderr, warning)
    }))

  it.effect("a command refuses a node of an unsupported release, and accepts the oldest supported one", () =>
    Effect.gen(function*() {
      for (const version of ["0.1.0", "0.8.0"]) {
        const old = yield* holdfast("losses", `--nodes=127.0.0.1:${yield* portOf({ version })}`)
        assert.strictEqual(old.code, 69)
        assert.include(old.stderr, "runs a release before 0.9.0, the oldest that this client supports")
      }
      const current = yield* holdfast("losses", `--nodes=127.0.0.1:${yield* portOf({ version: "0.9.0" })}`)
      assert.deepStrictEqual(current, { code: 0, stdout: "No lost locks in the last 1h.", stderr: "" })
    }))

  it.effect("status reports that a restored cluster grants no locks yet", () =>
    Effect.gen(function*() {
      // The lagging node has not applied that entry yet.
      const ports = yield* Effect.all([portOf({ lastApplied: 2 }), portOf({ grantsInMs: 42_000, lastApplied: 4 })])
      const { stdout } = yield* holdfast("status", `--nodes=${ports.map((port) => `127.0.0.1:${port}`).join()}`)
      assert.include(stdout, "\n\nThe cluster was restored from a backup and grants no locks for another 42s.")
    }))

  it.effect("status prints each diagnosis once, in the words of the affected node", () =>
    Effect.gen(function*() {
      const disk = (time: string) => ({ nodeId: "node2", cause: "disk" as const, message: `node2: syncs take ${time}` })
      const link = { nodeId: "node3", cause: "link" as const, peer: "node1", message: "node3: no link to node1" }
      const ports = yield* Effect.all([
        portOf({ diagnoses: [link, disk("1.0 s")] }),
        portOf({ nodeId: "node2", diagnoses: [disk("2.0 s")] }),
        portOf({ nodeId: "node3", diagnoses: [disk("1.5 s"), link] })
      ])
      const { stdout } = yield* holdfast("status", `--nodes=${ports.map((port) => `127.0.0.1:${port}`).join()}`)
      assert.include(stdout.split("\n\n"), "node2: syncs take 2.0 s\nnode3: no link to node1")
    }))

  it.effect("status refers to the list of clients if a node is overloaded", () =>
    Effect.gen(function*() {
      const port = yield* portOf({ diagnoses: [{ nodeId: "node1", cause: "overload", message: "node1: overloaded" }] })
      const { stdout } = yield* holdfast("status", `--nodes=127.0.0.1:${port}`)
      assert.include(stdout, "node1: overloaded\nRun `holdfast clients`")
    }))

  it.effect("status offers a downgrade to the previous release of the newest node", () =>
    Effect.gen(function*() {
      const can = yield* portOf({}, "0.9.0")
      const ahead = yield* portOf({}, "0.11.0")
      const cannot = yield* portOf({})
      const see = (...ports: ReadonlyArray<number>) =>
        Effect.map(
          holdfast("status", `--nodes=${ports.map((port) => `127.0.0.1:${port}`).join()}`),
          ({ stdout }) => stdout.split("\n\n")[1]
        )
      assert.strictEqual(yield* see(can), "The nodes can be downgraded to release 0.9.0.")
      assert.strictEqual(yield* see(ahead, can), "The nodes can be downgraded to release 0.11.0.")
      assert.match((yield* see(can, 1))!, /^The nodes that responded can be downgraded/)
      assert.match((yield* see(can, cannot))!, /^The nodes cannot be downgraded/)
      const { stdout } = yield* holdfast("status", "--json", `--nodes=127.0.0.1:${can},127.0.0.1:${cannot}`)
      assert.deepStrictEqual(JSON.parse(stdout).nodes.map(({ goesBackTo }: { goesBackTo?: unknown }) => goesBackTo), [
        "0.9.0",
        null
      ])
    }))

  it.effect("explain states the period without losses for a free lock that was held before", () =>
    Effect.gen(function*() {
      const nodes = `--nodes=127.0.0.1:${yield* portOf({})}`
      assert.match((yield* holdfast("explain", "restored", nodes)).stdout, /\n\nNo losses in the last 2h\.$/)
    }))

  it.effect("explain shows why a lock without holders is not granted", () =>
    Effect.gen(function*() {
      const stateOf = (name: string) => Effect.map(call("explain", name), ({ stdout }) => stdout.split("\n")[0])
      assert.strictEqual(
        yield* stateOf("restored"),
        "restored: free, but the cluster was restored from a backup and grants no locks for another 9m 51s"
      )
      assert.strictEqual(
        yield* stateOf("delayed"),
        "delayed: in lock-delay for another 9m 51s, because its holder was lost"
      )
    }))

  it.effect("status also queries the members that the given node reports", () =>
    Effect.gen(function*() {
      const other = yield* portOf({ nodeId: "node2" })
      const initialMember = { raft: "127.0.0.1:9081", http: null, voter: true }
      const member = (nodeId: string, rpc: string | null) => ({
        ...initialMember,
        nodeId,
        rpc,
        self: nodeId === "node1"
      })
      const rpcs = { node1: "127.0.0.1:7081", node2: `127.0.0.1:${other}`, node3: "127.0.0.1:1", node4: null }
      const port = yield* portOf({ members: Object.entries(rpcs).map(([nodeId, rpc]) => member(nodeId, rpc)) })
      const { code, stdout } = yield* holdfast("status", `--nodes=127.0.0.1:${port}`)
      assert.strictEqual(code, 0)
      const rows = stdout.split("\n\n")[0]!.split("\n").slice(1)
      assert.deepStrictEqual(rows.map((line) => line.split(/ {2,}/).slice(0, 3)), [
        ["node1", `127.0.0.1:${port}`, "FOLLOWER"],
        ["node2", `127.0.0.1:${other}`, "FOLLOWER"],
        ["node3", "127.0.0.1:1", "connection refused"]
      ])
    }))

  const failures: ReadonlyArray<readonly [args: ReadonlyArray<string>, code: number, stderr: RegExp]> = [
    [["members", "add", "already-member", "a:1"], 1, /^Refused: already-member\.$/],
    [["members", "remove", "last-voter"], 1, /^Refused: last-voter\.$/],
    [["members", "remove", "node9"], 1, /^No node9\.$/],
    [["members", "remove", "change-in-progress"], 1, /another one is in progress/],
    [["transfer-leader", "outcome-unknown"], 1, /may or may not take effect/],
    [["transfer-leader", "no-leader"], 69, /has had no leader for too long/],
    [["members", "remove", "a b"], 64, /"a b"[^]*1 to 64 letters[^]*see holdfast members remove --help/],
    [["members", "add", "a", "b"], 64, /"b"[^]*host:port[^]*see holdfast members add --help/],
    [["members", "add", "b@c:9081"], 64, /the node ID and the address as two arguments: b c:9081/],
    [["members", "add", "b", "c:8081"], 64, /^8081 is the HTTP port of node1, whose Raft port is 9081: give the Raft/],
    [["members", "add", "b", "[::1]:7082"], 64, /^7082 is the RPC port of node2, whose Raft port is 9082/],
    [["members", "add", "a"], 64, /Missing required argument: host:port/]
  ]

  it.effect.each(failures)(
    "a failed command exits with the code and message for its error: %j",
    ([args, code, stderr]) =>
      Effect.gen(function*() {
        const ran = yield* call(...args)
        assert.deepStrictEqual({ code: ran.code, stdout: ran.stdout }, { code, stdout: "" })
        assert.match(ran.stderr, stderr)
      })
  )
})

describe("Without a cluster", () => {
  const commands = ["status", "members list", "members remove a", "transfer-leader"]

  it.live.each(commands)(
    "`holdfast %s` lists the unreachable nodes and exits with 69 if no node responds",
    (command) =>
      Effect.gen(function*() {
        const ran = yield* holdfast(...command.split(" "), "--nodes=127.0.0.1:1,localhost:2")
        assert.deepStrictEqual(ran, {
          code: 69,
          stdout: "",
          stderr: "no node is reachable at 127.0.0.1:1 (connection refused), localhost:2 (connection refused)"
        })
      })
  )
})
