/** The etcd port of a cluster that requires authentication. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { SecuredNode } from "../../server/access/SecuredNode.ts"
import { untilResult } from "../../support/Until.ts"
import { enqueueRequest, mutexClient, queueOf } from "./support/Mutex.ts"
import { open } from "./support/RawEtcd.ts"

const clientOf = Effect.fnUntraced(function*(account: string, ...may: ReadonlyArray<string>) {
  const { at, operator } = yield* SecuredNode
  const { id, key } = yield* operator.access.makeKey({ payload: { account, may } })
  return { ...yield* mutexClient(at.etcd, { token: key }), token: key, keyId: id }
})

layer(SecuredNode.layer, { excludeTestServices: true, timeout: 60_000 })("The etcd port with authentication", (it) => {
  it.effect("a call without an access key is rejected before the client sends its body", () =>
    Effect.gen(function*() {
      const { client } = yield* open((yield* SecuredNode).at.etcd)
      const watch = client.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
      assert.strictEqual((yield* Effect.promise(() => watch.ended)).status, statuses.unauthenticated)
    }))

  it.effect("a denied read of the key `health` fails with the error that etcdctl accepts as healthy", () =>
    Effect.gen(function*() {
      const { range } = yield* clientOf("probe", "acquire:jobs/*")
      const denied = { status: statuses.permissionDenied, message: "etcdserver: permission denied" }
      assert.deepInclude(yield* range({ key: Buffer.from("health") }), denied)
      assert.include((yield* range({ key: Buffer.from("other") })).message, "look:other")
    }))

  it.effect("a lease ID and its queue key are visible only to the account that owns the lease", () =>
    Effect.gen(function*() {
      const [owner, other] = [yield* clientOf("owner", "acquire:shown"), yield* clientOf("other", "acquire:shown")]
      const revision = yield* owner.enqueue("shown")
      const first = ({ range }: typeof owner) =>
        Effect.map(range(queueOf("shown")), ({ answer }) => [answer!.kvs[0]!.key.toString(), answer!.kvs[0]!.lease])
      assert.deepStrictEqual(yield* first(owner), [queueKey("shown", owner.lease).toString(), owner.lease])
      assert.deepStrictEqual(yield* first(other), [`shown/holder-${revision}`, -1n])
    }))

  it.effect("a range or watch fails if it covers a lock that the account may not read", () =>
    Effect.gen(function*() {
      const [narrow, wide] = [yield* clientOf("narrow", "acquire:part"), yield* clientOf("wide", "acquire:part*")]
      const watch = narrow.client.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse, {
        token: narrow.token
      })
      yield* Effect.promise(() => watch.send({ create: queueOf("part") }).until(({ length }) => length === 1))
      assert.strictEqual((yield* narrow.range(queueOf("part"))).status, 0)
      const prefix = { key: Buffer.from("par"), rangeEnd: Buffer.from("pas") }
      assert.strictEqual((yield* wide.range(prefix)).status, statuses.permissionDenied)
      yield* wide.enqueue("part/secret")
      assert.strictEqual((yield* narrow.range(queueOf("part"))).status, statuses.permissionDenied)
      assert.strictEqual((yield* narrow.txn(enqueueRequest("part", narrow.lease))).status, statuses.permissionDenied)
      yield* Effect.promise(() => watch.until(({ length }) => length === 2))
      assert.deepInclude(watch.responses[1], { canceled: true, events: [] })
    }))

  it.effect("a waiter is removed from the queue when its account loses the acquire permission", () =>
    Effect.gen(function*() {
      const [holder, waiter] = [yield* clientOf("holder", "acquire:lost"), yield* clientOf("waiter", "acquire:lost")]
      yield* holder.enqueue("lost")
      yield* waiter.enqueue("lost")
      const count = Effect.map(holder.range(queueOf("lost")), ({ answer }) => answer!.count)
      assert.strictEqual(yield* count, 2)
      yield* (yield* SecuredNode).operator.access.setRights({
        params: { account: "waiter" },
        payload: { may: ["look:lost"] }
      })
      yield* untilResult(count, (keys) => keys === 1)
    }))

  it.effect("a waiter whose lease is renewed with a new access key is removed when it loses its permission", () =>
    Effect.gen(function*() {
      const { access } = (yield* SecuredNode).operator
      const [holder, waiter] = [yield* clientOf("first", "acquire:moved"), yield* clientOf("moved", "acquire:moved")]
      yield* holder.enqueue("moved")
      yield* waiter.enqueue("moved")
      // Revoking the key that queued the waiter ends its supervision, as a restart of the node would.
      const { key: token } = yield* access.makeKey({ payload: { account: "moved" } })
      yield* access.revokeKey({ params: { account: "moved", key: waiter.keyId }, query: {} })
      const { LeaseKeepAliveResponse, LeaseRequest } = Messages
      const id = waiter.lease
      const renew = waiter.call("Lease/LeaseKeepAlive", LeaseRequest, { id }, LeaseKeepAliveResponse, { token })
      const count = Effect.map(Effect.andThen(renew, holder.range(queueOf("moved"))), ({ answer }) => answer!.count)
      assert.strictEqual(yield* count, 2)
      yield* access.setRights({ params: { account: "moved" }, payload: { may: ["look:moved"] } })
      yield* untilResult(count, (keys) => keys === 1)
    }))
})
