/** The warning about disabled authentication follows the cluster's state, not the node's settings. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { empty, initialWithAuthentication } from "../../../src/access/AccessState.ts"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as NoAuthWarning from "../../../src/server/access/NoAuthWarning.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"

/** A node that listens on this host. A test can change its access state and its readiness. */
const makeNode = Effect.fnUntraced(function*(host: string, insecure = true) {
  const lines: Array<string> = []
  const now = { access: new AccessTable(empty), isReady: false, lastApplied: 1 }
  const ground = Layer.mergeAll(
    Layer.succeed(NodeConfig, { host, insecure } as NodeConfig["Service"]),
    Layer.succeed(
      RaftNode,
      { access: () => now.access, status: Effect.sync(() => ({ lastApplied: now.lastApplied })) } as RaftNode["Service"]
    ),
    Layer.succeed(
      ClusterStatus,
      { unready: Effect.sync(() => now.isReady ? null : "no leader") } as ClusterStatus["Service"]
    ),
    Layer.succeed(ClusterKeys, Effect.succeed([])),
    Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  )
  yield* Layer.build(Layer.provide(NoAuthWarning.layer, ground))
  const warnings = Effect.map(TestClock.adjust("1 minute"), () => lines.length)
  return { lines, now, warnings }
})

it.effect("A node with a cluster key warns once when it knows that authentication is disabled", () =>
  Effect.gen(function*() {
    const { lines, now, warnings } = yield* makeNode("0.0.0.0")
    assert.strictEqual(yield* warnings, 0)
    now.isReady = true
    assert.strictEqual(yield* warnings, 1)
    assert.match(lines[0] ?? "", /^Authentication is disabled: anyone .* holdfast auth enable to require one$/)
    now.isReady = false
    yield* warnings
    now.isReady = true
    assert.strictEqual(yield* warnings, 1)
    now.access = new AccessTable(initialWithAuthentication)
    yield* warnings
    now.access = new AccessTable(empty)
    assert.strictEqual(yield* warnings, 2)
  }))

it.effect("A node without `insecure` warns that it rejects clients without a key, and names both remedies", () =>
  Effect.gen(function*() {
    const { lines, now, warnings } = yield* makeNode("0.0.0.0", false)
    now.isReady = true
    assert.strictEqual(yield* warnings, 1)
    assert.match(lines[0] ?? "", /rejects clients without a key.*auth enable.*--insecure$/)
  }))

it.effect("A new node that is ready but has not applied the first entry does not warn", () =>
  Effect.gen(function*() {
    const { now, warnings } = yield* makeNode("0.0.0.0")
    Object.assign(now, { isReady: true, lastApplied: 0 })
    assert.strictEqual(yield* warnings, 0)
  }))

it.effect("A node that listens on loopback does not warn", () =>
  Effect.gen(function*() {
    const { now, warnings } = yield* makeNode("127.0.0.1")
    now.isReady = true
    assert.strictEqual(yield* warnings, 0)
  }))
