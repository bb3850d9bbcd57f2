/**
 * Each administrative command against a real single-node cluster, from the CLI through RPC and the log to the disk.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createClient } from "../../src/promise.ts"
import { tempDir } from "../support/TempDir.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A single-node cluster", (it) => {
  const call = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast(...args, `--nodes=${rpc}`))
  const json = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(call(...args, "--json"), ({ code, stderr, stdout }) => {
      assert.strictEqual(code, 0, stderr)
      return Effect.sync(() => JSON.parse(stdout))
    })

  it.effect("members list and status show the node as leader", () =>
    Effect.gen(function*() {
      const { http, raft, rpc } = yield* RealNode.RealNode
      const member = { nodeId: "solo", raft, http, rpc, voter: true, self: true }
      const list = yield* json("members", "list")
      assert.deepStrictEqual(list, { leaderId: "solo", members: [member] })
      assert.deepStrictEqual(Object.keys(list.members[0]), Object.keys(member))
      const { nodes: [{ address, status }] } = yield* json("status")
      assert.strictEqual(address, rpc)
      assert.deepInclude(status, { nodeId: "solo", state: "LEADER", leaderId: "solo", members: [member] })
      assert.notProperty(status, "hints")
      assert.include((yield* call("status")).stdout, "\n\nAuthentication is disabled")
    }))

  it.effect("status mentions a downgrade only if another release has created the data directory", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      const mentionsDowngrade = Effect.scoped(Effect.gen(function*() {
        const { rpc } = yield* RealNode.start(dataDir)
        const { stdout } = yield* holdfast("status", `--nodes=${rpc}`)
        assert.include(stdout, "LEADER")
        return stdout.includes("can be downgraded")
      }))
      assert.deepStrictEqual([yield* mentionsDowngrade, yield* mentionsDowngrade], [false, false])
      writeFileSync(join(dataDir, "created-by"), "0.3.9\n")
      assert.isTrue(yield* mentionsDowngrade)
      rmSync(join(dataDir, "created-by"))
      assert.deepStrictEqual([yield* mentionsDowngrade, yield* mentionsDowngrade], [true, true])
    }))

  it.effect("members list shows the advertised IPv6 addresses in brackets", () =>
    Effect.gen(function*() {
      const elsewhere = { host: "0.0.0.0", insecure: "true", peers: "solo@[fd00::2]:9" }
      const { rpc } = yield* RealNode.start(yield* tempDir, elsewhere)
      const listed = JSON.parse((yield* holdfast("members", "list", "--json", `--nodes=${rpc}`)).stdout)
      assert.match(listed.members[0].raft, /^\[fd00::2\]:9$/)
      assert.match(listed.members[0].http, /^\[fd00::2\]:\d+$/)
      assert.match(listed.members[0].rpc, /^\[fd00::2\]:\d+$/)
    }))

  it.effect("clients retry an acquire that exceeds the node's wait limit", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.start(yield* tempDir, { waitMillisMax: "1000" })
      const names = ["by RPC", "over HTTP", "by a script"]
      for (const name of names) {
        const held = yield* post(http, name, { ttlMs: 2000 })
        assert.isNumber(held["token"])
        assert.include(yield* post(http, name, { ttlMs: 2000, waitMs: 1001 }), { field: "waitMs" })
      }
      const tokenOf = (node: string, name: string) =>
        Effect.promise(async () => {
          await using client = await createClient({ nodes: [node] })
          await using lock = await client.acquire(name)
          return lock.token
        })
      const script = Effect.map(
        holdfast("acquire", "by a script", "--ttl=15s", "--json", `--nodes=${rpc}`),
        ({ stderr, stdout }) => stderr === "" ? Number(JSON.parse(stdout).token) : stderr
      )
      const asked = [tokenOf(rpc, "by RPC"), tokenOf(`http://${http}`, "over HTTP"), script]
      const tokens = yield* Effect.all(asked, { concurrency: "unbounded" })
      assert.sameMembers([...tokens], [4, 5, 6])
    }))

  it.effect("members add accepts a node that is not running, and members remove removes it", () =>
    Effect.gen(function*() {
      const rolesOf = Effect.map(
        json("members", "list"),
        ({ members }) => members.map(({ nodeId, voter }: Record<string, unknown>) => [nodeId, voter])
      )
      assert.deepStrictEqual(yield* json("members", "add", "later", "127.0.0.1:9"), {
        nodeId: "later",
        raft: "127.0.0.1:9"
      })
      assert.deepStrictEqual(yield* rolesOf, [["solo", true], ["later", false]])
      const { code, stderr } = yield* call("members", "add", "later", "127.0.0.1:10")
      assert.strictEqual(code, 1)
      assert.include(stderr, "later")
      assert.deepStrictEqual(yield* json("members", "remove", "later"), { nodeId: "later", removed: true })
      assert.deepStrictEqual(yield* rolesOf, [["solo", true]])
    }))

  it.effect("removing the last voter or naming an unknown node exits with 1", () =>
    Effect.gen(function*() {
      const refusals = [["members", "remove", "solo"], ["members", "remove", "nobody"], ["transfer-leader", "nobody"]]
      for (const args of refusals) {
        const { code, stderr, stdout } = yield* call(...args)
        assert.deepStrictEqual([code, stdout], [1, ""])
        assert.include(stderr, args.at(-1) ?? "")
      }
      // Transferring leadership to the current leader succeeds.
      assert.include(yield* json("transfer-leader", "solo"), { leaderId: "solo" })
    }))

  it.effect("a saved snapshot restores into a new cluster, which grants locks after the longest TTL", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const held = yield* acquire(http)
      assert.strictEqual(held["token"], 1)
      const path = yield* tempDir
      const [file, dataDir] = [join(path, "backup"), join(path, "new")]
      const saved = yield* json("snapshot", "save", file)
      const inspected = yield* local("snapshot", "inspect", file)
      assert.deepInclude(inspected, { index: saved.index, sessions: 1, locks: 1, lastToken: 1, longestTtlMs: ttlMs })
      const where = ["--node-id=solo", "--raft=127.0.0.1:9", `--data-dir=${dataDir}`]
      const restored = yield* local("snapshot", "restore", file, ...where, "--longest-ttl=1s")
      assert.deepNestedInclude(restored, { "lastToken.backup": 1, grantsAfterMs: ttlMs })
      assert.notStrictEqual(restored.clusterId, inspected.clusterId)
      const renewed = yield* RealNode.start(dataDir)
      const [rejected, granted] = [yield* acquire(renewed.http), yield* acquire(renewed.http, 2 * ttlMs)]
      assert.include(rejected, { type: "/problems/lock-held", queueLength: 0 })
      assert.isAbove(Number(rejected["lockDelayLeftMs"]), 0)
      assert.strictEqual(granted["token"], restored.lastToken.restored + 1)
    }))
})

const ttlMs = 4000

const acquire = (http: string, waitMs = 0) => post(http, "a", { ttlMs, waitMs })

const post = (http: string, name: string, body: object) =>
  Effect.promise(() =>
    fetch(`http://${http}/v1/locks/${encodeURIComponent(name)}/acquire`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body)
    }).then((response) => response.json() as Promise<Record<string, unknown>>)
  )

/** Runs a command that needs no node. */
const local = (...args: ReadonlyArray<string>) =>
  Effect.map(holdfast(...args, "--json"), ({ stdout }) => JSON.parse(stdout))
