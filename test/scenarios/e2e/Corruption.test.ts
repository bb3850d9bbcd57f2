/**
 * Corrupt files under real processes: the repair by a running node, the automatic rejoin, and the offline export.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { hash } from "node:crypto"
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync
} from "node:fs"
import { join } from "node:path"
import { runToEnd } from "../../support/Holdfast.ts"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { makeNodes, settled, tempDir } from "../../support/TestCluster.ts"
import { argsOf, type TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const all = { concurrency: "unbounded", discard: true } as const

const overwrite = (path: string, at: number, bytes: Uint8Array): void => {
  const file = openSync(path, "r+")
  writeSync(file, bytes, 0, bytes.length, at)
  closeSync(file)
}

const corruptLog = ({ dataDir }: TestNode): void => overwrite(join(dataDir, "log.sqlite"), 0, Buffer.from("corrupt"))

const corruptSnapshot = ({ dataDir }: TestNode): void => {
  const name = readdirSync(join(dataDir, "snapshots")).find((found) => found.endsWith(".snapshot"))!
  overwrite(join(dataDir, "snapshots", name), 30, Buffer.from("corrupt"))
}

const copiesOf = ({ dataDir }: TestNode) => readdirSync(dataDir).filter((name) => name.startsWith("set-aside-"))

const diagnosed = (node: TestNode, pattern: RegExp) =>
  until(
    `${node.nodeId} reports ${pattern}`,
    Effect.map(node.status, ({ diagnoses = [] }) => diagnoses.find(({ message }) => pattern.test(message)) ?? null)
  )

const logs = (node: TestNode, text: string, count = 1) =>
  until(`${node.nodeId} logs "${text}"`, Effect.sync(() => node.said().split(text).length > count ? true : null))

const becomesVoter = (node: TestNode) =>
  until(
    `${node.nodeId} is a voter`,
    Effect.map(
      node.status,
      ({ commitIndex, lastApplied, leaderId, members }) =>
        leaderId !== null && lastApplied === commitIndex && members.every(({ voter }) => voter)
          ? true
          : null
    )
  )

/** Starts three nodes, each of which has stored the lock `kept` and a snapshot. */
const startCluster = Effect.fnUntraced(function*(flags: ReadonlyArray<string> = []) {
  const nodes = yield* makeNodes(3, flags)
  yield* Effect.forEach(nodes, ({ start }) => start, all)
  const { leader } = yield* settled(nodes)
  const { body: { token } } = yield* acquire(leader, "kept", { ttlMs: 600_000 })
  for (const node of nodes) {
    assert.deepStrictEqual(tokensOf(yield* show(node, "kept")), [token])
    assert.strictEqual((yield* node.request("POST", "/cluster/snapshot")).status, 200)
  }
  return { nodes, token }
})

describe("Corrupt data", () => {
  it.live("running nodes repair their logs and snapshots, and all restart after a crash", () =>
    Effect.gen(function*() {
      const { nodes, token } = yield* startCluster(["--scrub-interval-millis=1000"])
      for (const node of nodes) [corruptLog, corruptSnapshot].forEach((corrupt) => corrupt(node))
      for (const node of nodes) {
        yield* Effect.andThen(logs(node, "rewrote the corrupt log"), logs(node, "rewrote the corrupt snapshot"))
      }
      yield* diagnosed(nodes[0], /^node1: its corrupt \w+ was repaired .* ago; check the disk$/)
      const { body } = yield* nodes[0].request("GET", "/metrics")
      assert.match(String(body["text"]), /^holdfast_disk_repairs_total\{.*store="log".*\} 1$/m)
      yield* Effect.forEach(nodes, (node) => node.kill("SIGKILL"), all)
      yield* Effect.forEach(nodes, ({ start }) => start, all)
      assert.deepStrictEqual(tokensOf(yield* show((yield* settled(nodes)).leader, "kept")), [token])
    }))

  it.live("with --join, a node that is corrupt at startup rejoins, also a second time, but not a fourth", () =>
    Effect.gen(function*() {
      const { nodes: [node], token } = yield* startCluster()
      for (const [at, corrupt] of [corruptSnapshot, corruptLog].entries()) {
        yield* node.kill("SIGKILL")
        corrupt(node)
        if (at === 1) {
          // The new store of an interrupted rejoin may be corrupt too.
          mkdirSync(join(node.dataDir, "rejoining"))
          writeFileSync(join(node.dataDir, "rejoining", "log.sqlite"), "corrupt")
        }
        yield* node.startWith(["--join"])
        yield* logs(node, "rejoined, and set the corrupt data aside", at + 1)
        yield* becomesVoter(node)
        assert.deepStrictEqual(tokensOf(yield* show(node, "kept")), [token])
        assert.lengthOf(copiesOf(node), 2 * at + 1)
        assert.isFalse(existsSync(join(node.dataDir, "rejoining")))
      }
      yield* diagnosed(node, /its corrupt log was repaired/)
      yield* node.kill("SIGTERM")
      assert.strictEqual((yield* node.process().ended).code, 0)
      corruptLog(node)
      const { code, stderr } = yield* runToEnd([...argsOf(node), "--join"])
      assert.strictEqual(code, 1)
      assert.match(stderr, /is corrupt.* already rejoined 3 times in 24 hours/)
    }))

  it.live("with --join, a node does not rejoin for a log of an unknown format", () =>
    Effect.gen(function*() {
      const [node] = yield* makeNodes(3)
      yield* Effect.andThen(node.start, node.kill("SIGTERM"))
      overwrite(join(node.dataDir, "log.sqlite"), 63, Uint8Array.of(99))
      const { code, stderr } = yield* runToEnd([...argsOf(node), "--join"])
      assert.strictEqual(code, 1)
      assert.include(stderr, "written by a newer release")
      assert.isFalse(existsSync(join(node.dataDir, "rejoining")))
    }))

  it.live("a corrupt majority keeps its data, and a backup from the stopped third node has every lock", () =>
    Effect.gen(function*() {
      const { nodes } = yield* startCluster()
      const { followers, leader } = yield* settled(nodes)
      const [intact, corrupt] = [followers[0]!, [leader, followers[1]!] as const]
      const { body: { token } } = yield* acquire(leader, "later", { ttlMs: 900_000 })
      const noLag = new RegExp(`^holdfast_raft_follower_lag_entries\\{.*"${intact.nodeId}".*\\} 0$`, "m")
      const hasEntry = Effect.map(leader.request("GET", "/metrics"), ({ body }) => noLag.exec(String(body["text"])))
      yield* until("the third node has stored the lock", hasEntry)
      yield* Effect.forEach(nodes, (node) => node.kill("SIGKILL"), all)
      for (const node of corrupt) corruptLog(node)
      const before = corrupt.map(({ dataDir }) => filesIn(dataDir, /^log/))
      yield* Effect.forEach(nodes, (node) => node.startWith(["--join"]), all)
      for (const node of corrupt) yield* diagnosed(node, /is waiting to rejoin/)
      assert.deepStrictEqual(corrupt.map(({ dataDir }) => filesIn(dataDir, /^log/)), before)

      const backup = join(yield* tempDir, "backup")
      const save = runToEnd(["snapshot", "save", "--data-dir", intact.dataDir, backup])
      assert.include((yield* save).stderr, "is in use by another process")
      yield* intact.kill("SIGKILL")
      const files = filesIn(intact.dataDir, /./)
      assert.strictEqual((yield* save).code, 0)
      assert.deepStrictEqual(filesIn(intact.dataDir, /./), files)
      assert.deepStrictEqual(readdirSync(join(backup, "..")), ["backup"])
      const { stdout } = yield* runToEnd(["snapshot", "inspect", backup, "--json"])
      assert.deepInclude(JSON.parse(stdout), { locks: 2, lastToken: token, longestTtlMs: 900_000 })

      // Two empty nodes must not bootstrap a new cluster, which the third would join at the cost of the last copy.
      const [emptied, last] = [[intact, corrupt[0]], corrupt[1]] as const
      yield* corrupt[0].kill("SIGKILL")
      for (const { dataDir } of emptied) rmSync(dataDir, { recursive: true })
      yield* Effect.forEach(emptied, ({ start }) => start, all)
      yield* Effect.sleep(3_000)
      assert.isNull((yield* intact.status).leaderId)
      assert.deepStrictEqual(copiesOf(last), [])
    }))
})

const filesIn = (dataDir: string, pattern: RegExp): ReadonlyArray<string> =>
  readdirSync(dataDir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.parentPath !== join(dataDir, "rejoining") && pattern.test(entry.name))
    .map(({ name, parentPath }) => `${name} ${hash("sha1", readFileSync(join(parentPath, name)))}`)
    .toSorted()
