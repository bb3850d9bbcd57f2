/**
 * Tests that every node enforces required authentication, even before it knows of it: a restarted node has not applied
 * the end of its log, and a joining node has no log at all.
 */
import { assert, describe } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { clusterTest, during, makeCluster, pass } from "./Cluster.ts"

const hasKey = Effect.succeed([])

/** The response of a node with a cluster key to an unauthenticated request to list all locks. */
const responseOf = Effect.fnUntraced(function*(node: RaftNode["Service"]) {
  const dependencies = Layer.mergeAll(Layer.succeed(RaftNode, node), Layer.succeed(ClusterKeys, hasKey))
  const guard = Context.get(
    yield* Layer.build(Layer.provide(Layer.provide(Guard.layer, dependencies), serverDefaults)),
    Guard
  )
  return guard.authorize(noCredentials, "list", "*")?._tag ?? "allowed"
})

const closed = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const { node } = cluster.at(yield* cluster.elect)
  yield* during(node.changeAccess((request) => ({ _tag: "Close", request, by: "operator", from: "" })))
  yield* pass(100)
  return cluster
})

describe("Required authentication", () => {
  clusterTest("authentication is enforced by a restarted node that cannot reach any peer", function*() {
    const cluster = yield* closed
    for (const id of cluster.ids) yield* cluster.crash(id)
    const [first] = cluster.ids
    yield* Effect.provideService(cluster.start(first!), ClusterKeys, hasKey)
    yield* pass(1_000)
    assert.strictEqual(yield* responseOf(cluster.at(first!).node), "Unauthenticated")
  })

  clusterTest("authentication is enforced by a joining node before it has the state", function*() {
    const cluster = yield* closed
    const id = yield* cluster.join("node4")
    assert.strictEqual(yield* responseOf(cluster.at(id).node), "Unauthenticated")
  })

  clusterTest("a leader counts as requiring the cluster key only after it has persisted that entry", function*() {
    const cluster = yield* makeCluster(3)
    const leader = yield* cluster.elect
    const { node } = cluster.at(leader)
    yield* pass(500)
    cluster.disk(leader).trouble("hangs")
    yield* during(
      node.changeAccess((request) => ({ _tag: "RequireKey", request, isRequired: true, by: "operator", from: "" }))
    )
    const { lastApplied } = yield* node.status
    yield* pass(500)
    const have = node.keyHolders().filter(({ matchIndex }) => matchIndex >= lastApplied).map(({ nodeId }) => nodeId)
    assert.deepStrictEqual(have, cluster.others(leader))
    assert.lengthOf(node.keyHolders(), 3)
  })
})
