/**
 * Unusable disks. Each stops the node with a message that says what to do, and none makes it lose data or acknowledge
 * unsynced data. Rejoin.test.ts covers how the cluster treats such a node.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { appendingStderrTo, runToEnd } from "../../support/Holdfast.ts"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { has, succeeds } from "../../support/Prerequisite.ts"
import * as SlowDisk from "../../support/SlowDisk.ts"
import { makeNodes, settled, tempDir } from "../../support/TestCluster.ts"
import { argsOf, make } from "../../support/TestNode.ts"
import { canMount, fill, freeSpace, tmpfs } from "../../support/Tmpfs.ts"
import { until } from "../../support/Until.ts"

describe("A data directory", { concurrent: true }, () => {
  it.live("a node fails to start if its data directory cannot be created or written", () =>
    Effect.gen(function*() {
      const directory = yield* tempDir
      writeFileSync(join(directory, "file"), "")
      const [node] = yield* makeNodes(1)
      const dataDir = join(directory, "file", "node1")
      const { code, stderr, stdout } = yield* runToEnd(argsOf({ ...node, dataDir }))
      assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
      assert.strictEqual(
        stderr,
        `holdfast: The data directory ${dataDir} cannot be written (${join(directory, "file")} is not a directory). ` +
          "Check the path and this user's permissions, or choose another directory.\n"
      )
    }))

  it.live("a second process on the same data directory exits, and the first is unaffected", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1)
      const [other] = yield* makeNodes(1)
      yield* node.start
      const { code, stderr } = yield* runToEnd(argsOf({ ...other, dataDir: node.dataDir }))
      assert.strictEqual(code, 1)
      assert.strictEqual(
        stderr,
        `holdfast: The data directory ${node.dataDir} is in use by another process. ` +
          "Stop that process, or choose another directory.\n"
      )
      yield* settled([node])
      assert.strictEqual((yield* acquire(node, "a", { ttlMs: 1_000 })).status, 200)
    }))

  it.live("a node fails to start on a data directory that belongs to another node", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(1)
      yield* node.start
      yield* node.kill("SIGKILL")
      const other = { ...node, nodeId: "node9", peers: node.peers.replace("node1", "node9") }
      const { code, stderr } = yield* runToEnd(argsOf(other))
      assert.strictEqual(code, 1)
      assert.strictEqual(
        stderr,
        `holdfast: The data directory ${node.dataDir} belongs to node node1, and this is node node9. ` +
          "Start the node that it belongs to, or choose another directory.\n"
      )
    }))
})

describe("A running node whose data is deleted", { concurrent: true }, () => {
  const startWithLock = Effect.gen(function*() {
    const [node] = yield* makeNodes(1)
    yield* node.start
    yield* settled([node])
    yield* acquire(node, "before", { ttlMs: 600_000 })
    const backup = join(yield* tempDir, "backup")
    const save = runToEnd(["snapshot", "save", backup, "--nodes", `127.0.0.1:${node.rpcPort}`])
    const logs = (text: string) => until(text, Effect.sync(() => node.said().includes(text) || null))
    return { backup, logs, node, save }
  })

  it.live("rewrites its log and snapshot in the emptied directory, and keeps its locks after a crash", () =>
    Effect.gen(function*() {
      const { logs, node, save } = yield* startWithLock
      yield* save
      // The node must not start its repair between two deletions.
      process.kill(node.process().pid, "SIGSTOP")
      for (const name of readdirSync(node.dataDir)) rmSync(join(node.dataDir, name), { recursive: true })
      process.kill(node.process().pid, "SIGCONT")
      yield* logs("writes have resumed")
      assert.lengthOf(readdirSync(join(node.dataDir, "snapshots")), 1)
      yield* settled([node])
      yield* acquire(node, "after", { ttlMs: 600_000 })
      yield* node.kill("SIGKILL")
      yield* node.start
      yield* settled([node])
      assert.deepStrictEqual([yield* show(node, "before"), yield* show(node, "after")].map(tokensOf), [[1], [2]])
    }))

  it.live("rewrites a deleted snapshot while it runs, and again before it stops", () =>
    Effect.gen(function*() {
      const { logs, node, save } = yield* startWithLock
      yield* save
      const snapshots = join(node.dataDir, "snapshots")
      rmSync(join(snapshots, readdirSync(snapshots)[0]!))
      yield* logs("rewrote the corrupt snapshot")
      assert.lengthOf(readdirSync(snapshots), 1)
      rmSync(snapshots, { recursive: true })
      yield* node.kill("SIGTERM")
      assert.deepStrictEqual([(yield* node.process().ended).code, readdirSync(snapshots).length], [0, 1])
      yield* node.start
      yield* settled([node])
      assert.deepStrictEqual(tokensOf(yield* show(node, "before")), [1])
    }))

  it.live("grants nothing without its directory, reports why, and still provides a backup", () =>
    Effect.gen(function*() {
      const { backup, logs, node, save } = yield* startWithLock
      renameSync(node.dataDir, `${node.dataDir}.deleted`)
      rmSync(`${node.dataDir}.deleted`, { recursive: true })
      yield* logs("the directory itself was deleted or replaced")
      mkdirSync(node.dataDir)
      assert.include([503, 504], (yield* acquire(node, "after", { ttlMs: 600_000 })).status)
      assert.strictEqual((yield* node.request("GET", "/readyz")).status, 503)
      assert.include((yield* node.status).waitsFor, "log.sqlite is missing")
      yield* save
      assert.strictEqual(JSON.parse((yield* runToEnd(["snapshot", "inspect", backup, "--json"])).stdout).lastToken, 1)
    }))
})

describe("A full disk", { concurrent: true }, () => {
  it.live.runIf(canMount)(
    "a full disk suspends writes until space is freed, and no acknowledged write is lost",
    () =>
      Effect.gen(function*() {
        const disk = yield* tmpfs(6_000)
        const [place] = yield* makeNodes(1)
        const node = yield* make({ ...place, dataDir: join(disk, "node1") })
        yield* node.start
        yield* settled([node])
        yield* fill(disk, 300)

        const value = "v".repeat(4_000)
        const write = (name: string) => acquire(node, name, { ttlMs: 600_000, value })
        const acknowledged: Array<string> = []
        const rejected = yield* until(
          "a write is rejected",
          Effect.suspend(() => {
            const name = `lock ${acknowledged.length}`
            return Effect.map(write(name), ({ status }) => {
              if (status !== 200) return status
              acknowledged.push(name)
              return null
            })
          })
        )
        assert.isAbove(acknowledged.length, 3)
        assert.include([503, 504], rejected)
        assert.include(node.said(), "the disk is full; writes are suspended")
        const unready = yield* node.request("GET", "/readyz")
        assert.strictEqual(unready.status, 503)
        assert.match(JSON.stringify(unready.body), /This node's disk is full.* when space is freed/)
        assert.match((yield* node.status).waitsFor ?? "", /^This node's disk is full/)
        assert.include([503, 504], (yield* write("while it is full")).status)

        yield* freeSpace(disk)
        yield* until(
          "the node is ready",
          Effect.map(node.request("GET", "/readyz"), ({ status }) => status === 200 ? true : null)
        )
        assert.strictEqual((yield* write("after all")).status, 200)
        yield* node.kill("SIGKILL")
        yield* node.start
        yield* settled([node])
        for (const name of [...acknowledged, "after all"]) assert.lengthOf(tokensOf(yield* show(node, name)), 1)
      })
  )

  it.live.runIf(canMount)(
    "a node whose stderr is a file on a full disk keeps serving, and logs again when space is freed",
    () =>
      Effect.gen(function*() {
        const disk = yield* tmpfs(100)
        const output = join(disk, "output")
        yield* fill(disk, 0)
        const [node] = yield* makeNodes(1, [], () => appendingStderrTo(output))
        yield* node.start
        yield* settled([node])
        assert.strictEqual((yield* acquire(node, "a", { ttlMs: 600_000 })).status, 200)
        assert.strictEqual(readFileSync(output, "utf8"), "")

        yield* freeSpace(disk)
        yield* node.kill("SIGHUP")
        assert.match(readFileSync(output, "utf8"), /^holdfast: stopped by SIGHUP\. .*\n$/m)
      })
  )
})

const asProcess1 = ["unshare", "--pid", "--fork", "--kill-child"]

const lastChildOf = (pid: number): number =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ").at(-1))

describe.runIf(has(SlowDisk.obstacle))("A hung disk", { concurrent: true }, () => {
  const serveAndStop = Effect.fnUntraced(function*(wrapper: ReadonlyArray<string>) {
    const disk = yield* SlowDisk.make()
    const [node] = yield* makeNodes(1, [], () => [...disk.within, ...wrapper])
    const { ended, pid } = yield* node.start
    yield* settled([node])
    assert.strictEqual((yield* acquire(node, "kept", { ttlMs: 600_000 })).status, 200)
    yield* disk.delay({ sync: Infinity, write: Infinity, read: Infinity })
    // An idle node does not use its disk.
    yield* Effect.forkChild(Effect.ignoreCause(acquire(node, "pending", { ttlMs: 600_000 })))
    yield* until("a call hangs", Effect.map(disk.delayedCalls, (calls) => Object.values(calls).some(Boolean) || null))
    for (const path of ["/healthz", "/metrics", "/v1/locks/kept"]) {
      assert.strictEqual((yield* node.request("GET", path)).status, 200, path)
    }
    process.kill(wrapper.length === 0 ? pid : lastChildOf(pid), "SIGTERM")
    assert.strictEqual((yield* ended).code, 0)
    assert.include(node.said(), "does not respond; stopping anyway")

    yield* disk.heal
    yield* node.start
    yield* settled([node])
    assert.lengthOf(tokensOf(yield* show(node, "kept")), 1)
  })

  it.live("a node with a hung disk keeps responding, and exits on SIGTERM without losing data", () => serveAndStop([]))

  it.live.runIf(has(succeeds(...asProcess1, "true")))(
    "a node with a hung disk exits on SIGTERM as a container's main process",
    () => serveAndStop(asProcess1)
  )

  it.live("a node whose stderr is a file on the hung disk keeps responding, and exits on SIGTERM", () =>
    Effect.gen(function*() {
      const disk = yield* SlowDisk.make()
      const [place] = yield* makeNodes(1)
      const output = join(place.dataDir, "output")
      mkdirSync(place.dataDir, { recursive: true })
      const node = yield* make({ ...place, within: [...disk.within, ...appendingStderrTo(output)] })
      const { ended, kill } = yield* node.start
      yield* settled([node])
      yield* disk.delay({ write: Infinity })
      yield* Effect.forkChild(Effect.ignoreCause(acquire(node, "pending", { ttlMs: 600_000 })))
      yield* until("the entry and the diagnosis hang", Effect.map(disk.delayedCalls, ({ write }) => write >= 2 || null))
      assert.strictEqual((yield* node.request("GET", "/healthz")).status, 200)
      yield* kill("SIGTERM")
      assert.strictEqual((yield* ended).code, 0)
    }))
})
