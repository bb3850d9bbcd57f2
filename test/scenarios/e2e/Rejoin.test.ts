/**
 * A member whose disk has changed: an old copy, corrupt, empty, or from another cluster. The node stops or fails to
 * start and says what to do, while the others keep serving. With `--rejoin` it returns as a new member with the
 * cluster's data, and its old data is set aside.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { runToEnd } from "../../support/Holdfast.ts"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { makeNodes, settled, TestCluster } from "../../support/TestCluster.ts"
import { argsOf, disposable, make } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

layer(TestCluster.layerWith(3, []), { excludeTestServices: true, timeout: 90_000 })(
  "A node with a changed disk",
  (it) => {
    it.effect("a node with a stale or corrupt data directory exits, and returns as a voter with --rejoin", () =>
      Effect.gen(function*() {
        const { followers: [damaged], leader } = yield* (yield* TestCluster).healed
        assert.isDefined(damaged)
        const held = yield* acquire(leader, "kept", { ttlMs: 600_000 })
        yield* damaged.kill("SIGTERM")
        const copy = `${damaged.dataDir}-copy`
        cpSync(damaged.dataDir, copy, { recursive: true })
        yield* damaged.start
        yield* acquire(leader, "more", { ttlMs: 600_000 })
        const noLag = new RegExp(`^holdfast_raft_follower_lag_entries\\{.*"${damaged.nodeId}".*\\} 0$`, "m")
        const hasMore = Effect.map(leader.request("GET", "/metrics"), ({ body }) => noLag.exec(String(body["text"])))
        yield* until("the node has acknowledged more than the copy has", hasMore)
        yield* damaged.kill("SIGKILL")
        rmSync(damaged.dataDir, { recursive: true })
        cpSync(copy, damaged.dataDir, { recursive: true })
        const putBack = yield* runToEnd(argsOf(damaged), { env: disposable })
        assert.strictEqual(putBack.code, 1)
        assert.match(
          putBack.stderr,
          new RegExp(`^holdfast: ${damaged.nodeId} has a stale data directory: its log ends with entry .*--rejoin`, "m")
        )

        writeFileSync(join(damaged.dataDir, "log.sqlite"), "no log at all")
        const rejected = yield* runToEnd(argsOf(damaged), { env: disposable })
        assert.strictEqual(rejected.code, 1)
        assert.match(rejected.stderr, /is corrupt[^]*--join/)

        const rejoining = yield* make({ ...damaged, flags: ["--rejoin"] })
        yield* rejoining.start
        assert.include(rejoining.said(), "set-aside-1")
        assert.isTrue(existsSync(join(damaged.dataDir, "set-aside-1", "log.sqlite")))
        const isVoter = Effect.map(
          rejoining.status,
          ({ leaderId, members }) => leaderId !== null && members.some(({ self, voter }) => self && voter) ? true : null
        )
        yield* until("the node is a voter again", isVoter)
        assert.deepStrictEqual(tokensOf(yield* show(rejoining, "kept")), [held.body["token"]])
        yield* rejoining.kill("SIGTERM")
      }))

    it.effect("a member whose disk was wiped exits with `disk replaced`, and the others keep serving", () =>
      Effect.gen(function*() {
        const { followers: [wiped, other], leader } = yield* (yield* TestCluster).healed
        assert.isDefined(wiped)
        assert.isDefined(other)
        const held = yield* acquire(leader, "kept too", { ttlMs: 600_000 })
        yield* wiped.kill("SIGKILL")
        rmSync(wiped.dataDir, { recursive: true })
        const { code, stderr } = yield* runToEnd(argsOf(wiped), { env: disposable })
        assert.strictEqual(code, 1)
        assert.match(
          stderr,
          new RegExp(
            `^holdfast: disk replaced: ${wiped.nodeId} joined the cluster with a different data directory`,
            "m"
          )
        )
        yield* settled([leader, other])
        assert.deepStrictEqual(tokensOf(yield* show(other, "kept too")), [held.body["token"]])
      }))

    it.effect("a member with another cluster's data exits with an error, and the others keep serving", () =>
      Effect.gen(function*() {
        // The previous test stopped one node.
        const { nodes } = yield* TestCluster
        const ended = nodes.find((node) => !node.isRunning())
        assert.isDefined(ended)
        const [place] = yield* makeNodes(1)
        const foreignNode = yield* make({
          ...place,
          nodeId: ended.nodeId,
          peers: place.peers.replace(place.nodeId, ended.nodeId)
        })
        yield* foreignNode.start
        yield* settled([foreignNode])
        // A sole voter leads before its first entry is durable.
        yield* acquire(foreignNode, "durable", { ttlMs: 1_000 })
        yield* foreignNode.kill("SIGKILL")
        const { code, stderr } = yield* runToEnd(argsOf({ ...ended, dataDir: foreignNode.dataDir }), {
          env: disposable
        })
        assert.strictEqual(code, 1)
        assert.match(
          stderr,
          new RegExp(
            `^holdfast: ${ended.nodeId} has the data of cluster [0-9a-f]{32}, but node\\d belongs to cluster ` +
              "[0-9a-f]{32}: point ",
            "m"
          )
        )
        assert.strictEqual((yield* settled(nodes.filter((node) => node !== ended))).followers.length, 1)
      }))
  }
)
