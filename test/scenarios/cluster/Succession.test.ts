/** A restored cluster and the cluster that it replaces never both serve, and a mistaken restore stops nothing. */
import { assert, describe } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import * as RestoreConfirmation from "../../../src/node/succession/RestoreConfirmation.ts"
import { successorIdOf } from "../../../src/node/succession/SuccessorId.ts"
import { RecordSupersession } from "../../../src/node/succession/Supersession.ts"
import { ClusterId, NodeId } from "../../../src/raft/Membership.ts"
import { ConnectionEnded, type Medium } from "../../../src/transport/ByteTransport.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"
import { clusterTest, configOf, during, endOf, makeCluster, type Settings, wanted } from "./Cluster.ts"

const peerKey = newKey([])
const previousRelease = { oldest: 8, newest: 8 }
const replacing = (old: ClusterId) => successorIdOf("new", old)

/** A running cluster of three, whose first node has stopped and has a restored disk. */
const restoredBeside = Effect.fnUntraced(function*(idOf = replacing, settings: Settings = { peerKey }) {
  const cluster = yield* makeCluster(3, undefined, { hasFixedAddresses: true, ...settings })
  const [restored, ...old] = cluster.ids as [NodeId, NodeId, NodeId]
  yield* cluster.elect
  yield* Effect.andThen(during(cluster.at(restored).locks.acquire("first", wanted)), TestClock.adjust("2 seconds"))
  const { clusterId } = yield* cluster.at(restored).node.status
  yield* cluster.crash(restored)
  cluster.disk(restored).wipe()
  yield* cluster.disk(restored).restored(makeLockTable(), idOf(clusterId!))
  yield* cluster.elect
  const grants = (id: NodeId) => Effect.isSuccess(during(cluster.at(id).locks.acquire(`on ${id}`, wanted)))
  return { cluster, clusterId: clusterId!, grants, old, restored }
})

const superseded = /no longer serves: the cluster \S+ was replaced by the restored cluster new-replaces-/

describe("Old nodes that return after a restore", () => {
  for (const lists of ["only itself", "all nodes"]) {
    clusterTest(`they stop and record why, and a restored node that lists ${lists} keeps running`, function*() {
      const { cluster, grants, old, restored } = yield* restoredBeside()
      const recorded: Array<string> = []
      const record = (reason: string) => Effect.sync(() => void recorded.push(reason))
      yield* Effect.forEach(old, cluster.crash)
      yield* cluster.start(restored, ourVersions, lists === "all nodes" ? cluster.ids : [restored])
      yield* TestClock.adjust("5 seconds")
      for (const id of old) yield* Effect.provideService(cluster.start(id), RecordSupersession, record)
      for (const id of old) assert.match(yield* endOf(cluster, id), superseded)
      assert.lengthOf(recorded, 2)
      for (const id of old) {
        yield* cluster.crash(id)
        cluster.disk(id).wipe()
        yield* cluster.join(id)
      }
      yield* TestClock.adjust("5 seconds")
      assert.isTrue(yield* grants(restored))
    })
  }

  clusterTest("a node that cannot reach the successor is told by a peer that can", function*() {
    const { cluster, old: [near, far], restored } = yield* restoredBeside()
    yield* cluster.network.partition(restored, far)
    yield* cluster.start(restored, ourVersions, [restored])
    assert.match(yield* endOf(cluster, far), new RegExp(`${superseded.source}\\S+ according to ${near}`))
  })

  clusterTest("a node of the previous release is sent no notice, and keeps running", function*() {
    const { cluster, old: [current, previous], restored } = yield* restoredBeside()
    yield* cluster.crash(previous)
    yield* cluster.start(previous, previousRelease)
    yield* cluster.elect
    yield* cluster.start(restored, ourVersions, [restored])
    assert.match(yield* endOf(cluster, current), superseded)
    assert.match(yield* endOf(cluster, previous), /nothing happened/)
  })
})

describe("A running cluster keeps serving", () => {
  const cases: Record<string, Parameters<typeof restoredBeside>> = {
    "if the successor cannot authenticate, because the nodes have no key": [replacing, {}],
    "beside an independent copy": [() => ClusterId.make("copy")],
    "beside the successor of another cluster": [() => replacing(ClusterId.make("other"))]
  }
  for (const [title, args] of Object.entries(cases)) {
    clusterTest(title, function*() {
      const { cluster, grants, old, restored } = yield* restoredBeside(...args)
      yield* cluster.start(restored, ourVersions, [restored])
      yield* TestClock.adjust("10 seconds")
      for (const id of old) assert.isTrue(yield* grants(id))
    })
  }

  clusterTest("if a successor at another address dials it", function*() {
    const { cluster, grants, old, restored } = yield* restoredBeside()
    yield* cluster.startAt(restored, 9999)
    yield* TestClock.adjust("10 seconds")
    for (const id of old) assert.isTrue(yield* grants(id))
  })
})

interface StartOptions {
  readonly key?: ClusterKey
  readonly over?: Medium
  readonly peers?: NodeConfig["Service"]["peers"]
}

describe("The first start of a restored node", () => {
  const unconfirmed = Effect.gen(function*() {
    const setup = yield* restoredBeside()
    const { cluster, clusterId, restored } = setup
    const dataDir = yield* tempDir
    const members = cluster.ids.map((nodeId, at) => ({
      nodeId,
      raft: `127.0.0.1:${9081 + at}`,
      voter: true,
      storeId: null
    }))
    yield* RestoreConfirmation.request(dataDir, { clusterId, members })
    // The memory network lets only a listening node dial.
    const dialer = cluster.network.medium(NodeId.make("dialer"))
    yield* dialer.listen(() => {})
    const medium: Medium = { ...cluster.network.medium(restored), dial: dialer.dial }
    /** Returns why the node does not start. */
    const start = ({ key = peerKey, over = medium, peers = new Map() }: StartOptions = {}) =>
      RestoreConfirmation.confirm(over).pipe(
        Effect.provide(Layer.provide(Layer.fresh(cluster.disk(restored).layer), serverDefaults)),
        Effect.provideService(NodeConfig, { ...configOf(restored, peers, {}), dataDir }),
        Effect.provideService(ClusterKeys, Effect.succeed([key])),
        Effect.match({ onSuccess: () => "starts", onFailure: ({ message }) => message }),
        (confirm) => during(confirm, 30_000)
      )
    return { ...setup, dataDir, medium, members, start }
  })

  clusterTest("it is blocked by a member that has a leader, until the operator decides", function*() {
    const { cluster, dataDir, grants, old, start } = yield* unconfirmed
    assert.match(yield* start(), /may still be serving: node\d at \S+ has a leader/)
    assert.isTrue(yield* grants(old[0]))
    yield* Effect.forEach(old, cluster.crash)
    assert.match(yield* start(), /has a leader.*delete \S+restore-blocked/)
    rmSync(join(dataDir, "restore-blocked"))
    assert.strictEqual(yield* start(), "starts")
    assert.isEmpty(readdirSync(dataDir))
  })

  for (const how of ["dials it", "is in its peers"]) {
    clusterTest(`it is blocked by a member that is newer than the backup, and ${how}`, function*() {
      const { clusterId, dataDir, grants, medium, members, old, start } = yield* unconfirmed
      yield* RestoreConfirmation.request(dataDir, { clusterId, members: members.slice(0, 1) })
      const peers = new Map([[old[0], { host: "127.0.0.1", port: 9082 }]])
      const options = how === "dials it" ? {} : { peers, over: { ...medium, listen: () => Effect.void } }
      assert.match(yield* start(options), /node\d at \S+ has a leader/)
      assert.isTrue(yield* grants(old[0]))
    })
  }

  for (const code of ["EAI_AGAIN", "ENETUNREACH"]) {
    clusterTest(`it fails while its own machine cannot dial (${code}), and then asks again`, function*() {
      const { medium, start } = yield* unconfirmed
      const dial = () => Effect.fail(new ConnectionEnded({ reason: "unreachable", code }))
      assert.include(yield* start({ over: { ...medium, dial } }), `cannot be dialed from this machine (${code})`)
      assert.include(yield* start(), "has a leader")
    })
  }

  clusterTest("the operator can make it start without asking", function*() {
    const { dataDir, start } = yield* unconfirmed
    assert.include(yield* start(), `delete ${join(dataDir, "restore-unconfirmed")}`)
    rmSync(join(dataDir, "restore-unconfirmed"))
    assert.strictEqual(yield* start(), "starts")
  })

  clusterTest("it is blocked by a majority that has yet to elect a leader", function*() {
    const { cluster, old, start } = yield* unconfirmed
    yield* Effect.andThen(cluster.network.partition(...old), TestClock.adjust("5 seconds"))
    assert.match(yield* start(), /node2 at \S+ and node3 at \S+ are running/)
  })

  clusterTest("it is blocked by a member with another key", function*() {
    assert.match(
      yield* (yield* unconfirmed).start({ key: newKey([]) }),
      /node\d at \S+ rejects this node .*different cluster key/
    )
  })

  const loneMembers = [
    ["it is not blocked by a minority without a leader", ourVersions, /^starts$/],
    ["it is blocked by any member of the previous release", previousRelease, /node2 at \S+ rejects/]
  ] as const
  for (const [title, versions, expected] of loneMembers) {
    clusterTest(title, function*() {
      const { cluster, old, start } = yield* unconfirmed
      yield* Effect.forEach(old, cluster.crash)
      yield* cluster.start(old[0], versions)
      assert.match(yield* start(), expected)
    })
  }

  clusterTest("it is not blocked by members on empty disks", function*() {
    const { cluster, old, start } = yield* unconfirmed
    yield* Effect.forEach(old, cluster.crash)
    for (const id of old) cluster.disk(id).wipe()
    for (const id of old) yield* cluster.join(id)
    assert.strictEqual(yield* start(), "starts")
  })

  clusterTest("it fails while a member accepts connections without responding, and then asks again", function*() {
    const { cluster, old, start } = yield* unconfirmed
    yield* Effect.forEach(old, cluster.crash)
    yield* Effect.scoped(Effect.gen(function*() {
      yield* cluster.network.medium(old[0]).listen(() => {})
      assert.match(yield* start(), /node2 at \S+ accepts connections and does not respond/)
    }))
    assert.strictEqual(yield* start(), "starts")
  })
})
