/**
 * Key rotation in a running program: old connections are still open when the old key expires. Rejected requests are
 * retried with the current key, and a key that is simply invalid fails immediately.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Redacted, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as AccessKeyFormat from "../../src/access/AccessKeyFormat.ts"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import { InvalidRequest, Unauthenticated } from "../../src/api/Problems.ts"
import type { Operation, Outcome } from "../../src/api/rpc/StreamProtocol.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { credentialsOf, CurrentCredentials, withCredentials } from "../../src/client/transport/Credentials.ts"
import { TestClient, TestCluster } from "../../src/testing.ts"
import { inCluster } from "../testing/inCluster.ts"
import { makeManualEngine } from "./ManualEngine.ts"

const [older, newer] = [1, 2].map((byte) =>
  AccessKeyFormat.format(AccessKeyFormat.make(new Uint8Array(16).fill(byte), "0".repeat(64)))
)

/** A node that serves every request on a connection with the valid key, and rejects all others. */
const makeNode = () => {
  const node = { valid: older, connections: 0, done: [] as Array<Operation["_tag"]> }
  const respond = ({ _tag, id }: Operation, key: string | null | undefined): Outcome => {
    if (key !== node.valid) return { _tag: "Failed", id, problem: new Unauthenticated({ detail: "revoked" }) }
    node.done.push(_tag)
    switch (_tag) {
      case "OpenSession":
        return { _tag: "SessionOpened", id, session: SessionId.make(Redacted.make("s")) }
      case "Acquire":
        return { _tag: "Granted", id, token: node.done.length, expiresInMs: 15_000 }
      case "RenewSession":
        return { _tag: "SessionRenewed", id }
      default:
        return _tag === "Release" ? { _tag: "Released", id } : { _tag: "SessionEnded", id }
    }
  }
  const transport = ClientTransport.of({
    nodes: ["node"],
    followsLeader: false,
    watch: () => Stream.never,
    connect: (address, onOutcomes) =>
      Effect.gen(function*() {
        const [credentials] = yield* Effect.orDie(yield* CurrentCredentials)
        node.connections += 1
        return {
          address,
          ended: Effect.never,
          send: (groups) =>
            Effect.sync(() =>
              onOutcomes(groups.flatMap(({ operations }) => operations.map((one) => respond(one, credentials?.key))))
            )
        }
      })
  })
  return { node, transport }
}

const connected = Effect.fnUntraced(function*(key: () => string) {
  const { node, transport } = makeNode()
  const layer = LockClient.layer({}).pipe(
    Layer.provide([
      withCredentials(Layer.succeed(ClientTransport, transport), yield* credentialsOf(key)),
      LeaseClock.layer
    ]),
    Layer.provide(Layer.succeed(MachineUptime, () => 0))
  )
  return { node, locks: Context.get(yield* Layer.build(Layer.fresh(layer)), LockClient) }
})

describe("A client whose key is a function", () => {
  it.effect("a release and an acquire both succeed with the new key after the old key has expired", () =>
    Effect.gen(function*() {
      let key = older!
      const { locks, node } = yield* connected(() => key)
      const lock = yield* locks.acquire("a")
      key = node.valid = newer!
      yield* lock.release
      yield* locks.tryAcquire("b")
      assert.deepStrictEqual(node.done, ["OpenSession", "Acquire", "Release", "Acquire"])
      assert.strictEqual(node.connections, 2)
    }).pipe(Effect.scoped))

  it.effect("an acquire with an invalid key fails immediately, without reconnecting", () =>
    Effect.gen(function*() {
      const { locks, node } = yield* connected(() => newer!)
      for (const _ of [1, 2]) {
        assert.instanceOf(yield* Effect.flip(locks.acquire("a")), Unauthenticated)
      }
      assert.strictEqual(node.connections, 1)
    }).pipe(Effect.scoped))
})

describe("Rejected requests", () => {
  inCluster("a release that is denied returns to the caller, and is retried until it is permitted", function*() {
    const { allow, locks } = yield* TestClient
    const { look } = yield* TestCluster
    yield* allow("acquire:*")
    const lock = yield* locks.acquire("a")
    yield* allow()
    yield* lock.release
    yield* TestClock.adjust("1 second")
    assert.lengthOf((yield* look("a")).holders, 1)
    yield* allow("acquire:*")
    yield* TestClock.adjust("2 seconds")
    assert.lengthOf((yield* look("a")).holders, 0)
  })

  it("a renewal or release that a proxy rejects is retried, and the lock stays held meanwhile", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const refuseAll = () => {
      for (const sent of client.take()) {
        client.reject(sent, new InvalidRequest({ field: "request", detail: "rejected by a proxy" }))
      }
    }
    client.pass(5_100)
    client.wake()
    refuseAll()
    assert.strictEqual(held.lock!.state, "held")
    client.live(2_000)
    let isReleased = false
    held.lock!.release(() => {
      isReleased = true
    })
    refuseAll()
    assert.deepStrictEqual([isReleased, client.holders("a").length], [true, 1])
    client.live(2_000)
    assert.deepStrictEqual([isReleased, client.holders("a").length], [true, 0])
  })
})
