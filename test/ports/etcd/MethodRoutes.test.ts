/** What the differential test cannot compare with etcd: tokens, waiting calls, other protocols, and rejections. */
import { assert, it, layer } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { connect } from "node:tls"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilResult } from "../../support/Until.ts"
import { mutexClient, queueOf } from "./support/Mutex.ts"
import { open } from "./support/RawEtcd.ts"

const client = Effect.flatMap(RealNode.RealNode, ({ etcd }) => mutexClient(etcd))

const http = <A>(path: string, body?: object) =>
  Effect.flatMap(RealNode.RealNode, (node) =>
    Effect.promise(async () => {
      const post = body &&
        { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
      return await (await fetch(`http://${node.http}/v1/locks/${path}`, post)).json() as A
    }))

interface View {
  readonly holders: ReadonlyArray<{ readonly token: number }>
  readonly queueLength: number
}

const tokenOf = (lock: string) => Effect.map(http<View>(lock), ({ holders }) => BigInt(holders[0]!.token))

const untilQueued = (lock: string, length: number) =>
  untilResult(http<View>(lock), ({ queueLength }) => queueLength === length)

layer(RealNode.layer, { excludeTestServices: true })("The etcd port", (it) => {
  it.effect("waiters get the lock in order, and the response revision is the fencing token", () =>
    Effect.gen(function*() {
      const [first, second, third] = [yield* client, yield* client, yield* client]
      assert.strictEqual(yield* first.enqueue("turns"), yield* tokenOf("turns"))
      const [two, three] = [yield* second.enqueue("turns"), yield* third.enqueue("turns")]
      yield* first.unlock("turns")
      const token = yield* tokenOf("turns")
      yield* first.enqueue("unrelated")
      assert.deepInclude((yield* second.ahead("turns", two)).answer, { kvs: [] })
      // Go's client 3.4 uses this header, later ones that of a read of their key, and both that of a second Lock.
      assert.strictEqual((yield* second.ahead("turns", two)).answer!.header!.revision, token)
      assert.strictEqual(
        (yield* second.range({ key: queueKey("turns", second.lease) })).answer!.header!.revision,
        token
      )
      assert.strictEqual(yield* second.enqueue("turns"), token)
      assert.strictEqual((yield* third.ahead("turns", three)).answer!.kvs[0]!.createRevision, two)
    }))

  it.effect("a transaction can read at an earlier revision even if its other branch writes", () =>
    Effect.gen(function*() {
      const holder = yield* client
      const [key, revision] = [queueKey("history", holder.lease), yield* holder.enqueue("history")]
      const request = {
        compare: [{ key, target: Messages.compareTargets.create }],
        success: [{ range: { key, revision } }],
        failure: [{ deleteRange: { key } }]
      }
      assert.strictEqual((yield* holder.txn(request)).answer!.responses[0]!.deleteRange!.deleted, 1)
      assert.strictEqual((yield* holder.txn(request)).answer!.responses[0]!.range!.kvs[0]!.createRevision, revision)
    }))

  it.effect("a query for earlier waiters fails with NotFound if the client's own key was deleted", () =>
    Effect.gen(function*() {
      const holder = yield* client
      const revision = yield* holder.enqueue("gone")
      yield* holder.unlock("gone")
      assert.strictEqual((yield* holder.ahead("gone", revision)).status, statuses.notFound)
    }))

  it.effect("an etcd client waits behind HTTP clients, and fencing tokens increase across protocols", () =>
    Effect.gen(function*() {
      const acquire = http<{ session: string; token: number }>("mixed/acquire", { ttlMs: 60_000, waitMs: 60_000 })
      const first = yield* acquire
      const waiter = yield* Effect.forkChild(acquire)
      yield* untilQueued("mixed", 1)
      const locked = yield* Effect.forkChild((yield* client).lock("mixed"))
      yield* untilQueued("mixed", 2)
      yield* http("mixed/release", { session: first.session, token: first.token })
      const second = yield* Fiber.join(waiter)
      assert.lengthOf((yield* (yield* client).range(queueOf("mixed"))).answer!.kvs, 2)
      assert.isUndefined(locked.pollUnsafe())
      yield* http("mixed/release", { session: second.session, token: second.token })
      const third = (yield* Fiber.join(locked)).answer!.header!.revision
      assert.isTrue(first.token < second.token && second.token < third)
      assert.strictEqual(third, yield* tokenOf("mixed"))
    }))

  it.effect("a Lock call leaves the queue when its deadline expires or the client cancels it", () =>
    Effect.gen(function*() {
      const [holder, waiter] = [yield* client, yield* client]
      yield* holder.lock("deadline")
      assert.strictEqual((yield* waiter.lock("deadline", { "grpc-timeout": "300m" })).status, statuses.deadlineExceeded)
      assert.strictEqual((yield* http<View>("deadline")).queueLength, 0)
      const canceled = yield* Effect.forkChild(waiter.lock("deadline"))
      yield* untilQueued("deadline", 1)
      yield* Fiber.interrupt(canceled)
      yield* untilQueued("deadline", 0)
    }))

  it.effect("a waiting Lock call fails with NotFound when its lease is revoked", () =>
    Effect.gen(function*() {
      const [holder, waiter] = [yield* client, yield* client]
      yield* holder.lock("revoked")
      const waiting = yield* Effect.forkChild(waiter.lock("revoked"))
      yield* untilQueued("revoked", 1)
      yield* waiter.call("Lease/LeaseRevoke", Messages.LeaseRequest, { id: waiter.lease }, Messages.HeaderResponse)
      assert.strictEqual((yield* Fiber.join(waiting)).status, statuses.notFound)
    }))

  it.effect("Observe streams each new leader and each change of the leader's value", () =>
    Effect.gen(function*() {
      const [ann, bob] = [yield* client, yield* client]
      const name = Buffer.from("chief")
      const path = "/v3electionpb.Election/"
      const observer = ann.client.open(`${path}Observe`, Messages.LeaderRequest, Messages.LeaderResponse).send({ name })
      const seen = (count: number) => Effect.promise(() => observer.until(({ length }) => length >= count))
      const campaign = ({ call, lease }: typeof ann, value: string) =>
        call(
          `${path}Campaign`,
          Messages.CampaignRequest,
          { name, lease, value: Buffer.from(value) },
          Messages.CampaignResponse
        )
      const { leader } = (yield* campaign(ann, "ann")).answer!
      yield* seen(1)
      const elected = yield* Effect.forkChild(campaign(bob, "bob"))
      yield* untilQueued("chief", 1)
      yield* campaign(ann, "ann again")
      yield* ann.call(`${path}Resign`, Messages.ResignRequest, { leader }, Messages.HeaderResponse)
      yield* seen(3)
      assert.deepStrictEqual(observer.responses.map(({ kv }) => kv!.value.toString()), ["ann", "ann again", "bob"])
      assert.strictEqual((yield* Fiber.join(elected)).answer!.leader!.rev, observer.responses[2]!.kv!.createRevision)
    }))

  it.effect("a watch keeps delivering events after the client half-closes the call", () =>
    Effect.gen(function*() {
      const { client: connection, enqueue } = yield* client
      const watch = connection.open("Watch/Watch", Messages.WatchRequest, Messages.WatchResponse)
      watch.send({ create: queueOf("half-closed") }).raw.end()
      yield* Effect.promise(() => watch.until(({ length }) => length > 0))
      yield* enqueue("half-closed")
      assert.isTrue(yield* Effect.promise(() => watch.until((all) => all.some(({ events }) => events.length > 0))))
    }))

  it.effect.each(["", "a\0b", "x".repeat(513)])(
    "Lock rejects a name that is empty, too long or contains a NUL byte",
    (name) =>
      Effect.gen(function*() {
        const { message, status } = yield* (yield* client).lock(name)
        assert.strictEqual(status, statuses.invalidArgument)
        assert.include(message, "A lock name must have 1 to 512 bytes")
      })
  )

  it.effect("the etcd port reports the node's status, the members and the node's health", () =>
    Effect.gen(function*() {
      const { call } = yield* client
      const status = (yield* call("Maintenance/Status", Messages.Empty, {}, Messages.StatusResponse)).answer!
      assert.deepInclude(status, { version: "3.4.0", leader: status.header!.memberId })
      assert.isTrue(status.leader > 0n && status.raftTerm > 0 && status.raftIndex > 0)
      const list = yield* call(
        "Cluster/MemberList",
        Messages.MemberListRequest,
        { linearizable: true },
        Messages.MemberListResponse
      )
      assert.deepStrictEqual(
        list.answer!.members.map(({ clientUrls, id, name }) => [id, name, clientUrls.join()]),
        [[status.leader, "solo", `http://${(yield* RealNode.RealNode).etcd}`]]
      )
      const health = (service: string) =>
        call("/grpc.health.v1.Health/Check", Messages.HealthCheckRequest, { service }, Messages.HealthCheckResponse)
      assert.strictEqual((yield* health("")).answer!.status, Messages.servingStatuses.serving)
      assert.strictEqual((yield* health("other")).status, statuses.notFound)
      assert.strictEqual(
        (yield* call("Maintenance/Alarm", Messages.AlarmRequest, {}, Messages.HeaderResponse)).status,
        0
      )
    }))

  it.effect("unsupported calls and fields fail with Unimplemented and are counted in a metric", () =>
    Effect.gen(function*() {
      const { call, lease, txn } = yield* client
      const put = yield* call("KV/Put", Messages.PutRequest, { key: Buffer.from("a"), lease }, Messages.HeaderResponse)
      assert.match(put.message, /^KV\/Put: Holdfast stores locks, not data.*etcdctl lock NAME COMMAND$/)
      const others = [
        yield* call("Lease/LeaseGrant", Messages.LeaseGrantRequest, { ttl: 5, id: 7n }, Messages.HeaderResponse),
        yield* call("Maintenance/Alarm", Messages.AlarmRequest, { action: 1 }, Messages.HeaderResponse),
        yield* txn({ success: [{ txn: {} }] })
      ]
      for (const { status } of [put, ...others]) assert.strictEqual(status, statuses.unimplemented)
      const node = yield* RealNode.RealNode
      const metrics = yield* Effect.promise(async () => await (await fetch(`http://${node.http}/metrics`)).text())
      for (const name of ["KV/Put", "KV/Txn"]) assert.include(metrics, `holdfast_etcd_refusals_total{call="${name}"} 1`)
    }))

  it.effect("an HTTP/1.1 request gets status 505 with the explanation that there is no JSON gateway", () =>
    Effect.gen(function*() {
      const { etcd } = yield* RealNode.RealNode
      const response = yield* Effect.promise(() => fetch(`http://${etcd}/version`))
      assert.strictEqual(response.status, 505)
      assert.include(yield* Effect.promise(() => response.text()), "no JSON gateway")
    }))
})

it.live("The etcd port of a node with a cluster key accepts both TLS and plain connections", () =>
  Effect.gen(function*() {
    const clusterKeyFile = join(yield* tempDir, "cluster.pem")
    writeFileSync(clusterKeyFile, format([newKey([])]))
    const { etcd } = yield* RealNode.start(yield* tempDir, { clusterKeyFile })
    for (const scheme of ["https", "http"] as const) {
      const { call } = yield* open(etcd, scheme)
      const { status } = yield* call("KV/Put", Messages.PutRequest, {}, Messages.HeaderResponse)
      assert.strictEqual(status, statuses.unimplemented)
    }
  }))

it.live("An HTTP/1.1 request over TLS gets the explanation that there is no JSON gateway", () =>
  Effect.gen(function*() {
    const clusterKeyFile = join(yield* tempDir, "cluster.pem")
    const clusterKey = newKey(["127.0.0.1"])
    writeFileSync(clusterKeyFile, format([clusterKey]))
    const { etcd } = yield* RealNode.start(yield* tempDir, { clusterKeyFile })
    const port = Number(etcd.split(":")[1])
    const socket = connect({ host: "127.0.0.1", port, ca: clusterKey.certificate, ALPNProtocols: ["http/1.1"] })
    socket.write("GET /health HTTP/1.1\r\n\r\n")
    assert.match(yield* Effect.promise(() => text(socket)), /^HTTP\/1.1 505 .*no JSON gateway/s)
  }))
