/** A client that renews more leases on one stream than the node renews concurrently. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import * as EtcdPort from "../../../src/ports/etcd/EtcdPort.ts"
import { LeaseKeepAliveResponse, LeaseRequest } from "../../../src/ports/etcd/Messages.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { open } from "./support/RawEtcd.ts"

it.live("1,100 renewals on one stream each get their own response, although one lease is unknown", () =>
  Effect.gen(function*() {
    const [port = 0] = yield* freePorts(1)
    yield* Layer.build(EtcdPort.layer({ host: "127.0.0.1", port }))
    const unknown = 1n
    const ids = (yield* Effect.replicateEffect((yield* memoryPort).lease, 1_100)).with(1_024, unknown)
    const { client } = yield* open(`127.0.0.1:${port}`)
    const renewals = client.open("Lease/LeaseKeepAlive", LeaseRequest, LeaseKeepAliveResponse)
    for (const id of ids) renewals.send({ id })
    yield* Effect.promise(() => renewals.until(({ length }) => length >= ids.length, 60_000))
    const expected = ids.map((id) => [id, id === unknown ? 0 : 600])
    assert.deepStrictEqual(renewals.responses.map(({ id, ttl }) => [id, ttl]), expected)
  }).pipe(Effect.provide([memoryCluster, FakeGuard.layer(), serverDefaults, Logger.layer([])])))
