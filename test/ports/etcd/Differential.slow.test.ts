/**
 * A short seeded run of the differential test. `npm run check -- etcd` runs it at length, on three nodes.
 *
 * A generator sends the same sequences to Holdfast and to the real server. Responses, events and the final state must
 * be equal, apart from explicit rejections, listed differences and the numbering of revisions. Histories of four racing
 * clients must be linearizable on both servers.
 *
 * In the long run, half of the 10,000 sequences are compared with Debian's etcd 3.4, and half with etcd 3.7.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { has } from "../../support/Prerequisite.ts"
import { problemsOf, runConcurrently } from "../ConcurrentSequences.ts"
import { etcdProtocol } from "./differential/Concurrent.ts"
import { compareServers } from "./differential/Runner.ts"
import { holdfast, realEtcd } from "./support/Endpoints.ts"
import { open } from "./support/RawEtcd.ts"

/** Where each request type occurs in a step. */
const compared = {
  "KV/Range": Messages.RangeRequest,
  "KV/DeleteRange": Messages.DeleteRangeRequest,
  "KV/Txn": Messages.TxnRequest,
  "KV/Txn.compare": Messages.Compare,
  "KV/Txn.success.put": Messages.PutRequest,
  "Watch/create": Messages.WatchCreateRequest,
  "Watch/cancel": Messages.WatchCancelRequest,
  "Lease/LeaseRevoke": Messages.LeaseRequest,
  "Lease/LeaseTimeToLive": Messages.LeaseTimeToLiveRequest,
  "Lock/Lock": Messages.LockRequest,
  "Lock/Unlock": Messages.UnlockRequest,
  "Election/Campaign": Messages.CampaignRequest,
  "Election/Proclaim": Messages.ProclaimRequest,
  "Election/Proclaim.leader": Messages.LeaderKey,
  "Election/Resign": Messages.ResignRequest,
  "Election/Leader": Messages.LeaderRequest
}

const connect = ({ at }: { readonly at: string }) =>
  Effect.forEach([1, 2], () => Effect.map(open(at), ({ client }) => client))

it.live.runIf(has("etcd"))(
  "The etcd port answers generated requests as etcd does, with every request field in use",
  () =>
    Effect.gen(function*() {
      const servers = { holdfast: yield* connect(yield* holdfast), etcd: yield* connect(yield* realEtcd) }
      const report = yield* Effect.promise(() => compareServers(servers, { seed: 1, sequences: 150, concurrency: 16 }))
      assert.strictEqual(report.failures.join("\n\n"), "")
      const fields = Object.entries(compared).flatMap(([path, { numbers }]) =>
        Object.keys(numbers).map((name) => `${path}.${name}`)
      )
      assert.deepStrictEqual(fields.filter((field) => !report.fields.has(field)), [])
      assert.isAbove(report.events, 500)
    }),
  300_000
)

it.live.runIf(has("etcd"))(
  "The etcd port gives concurrent clients a linearizable history, as etcd does",
  () =>
    Effect.gen(function*() {
      for (const server of [yield* realEtcd, yield* holdfast]) {
        const protocol = etcdProtocol(yield* connect(server))
        const options = { seed: 1, sequences: 24, concurrency: 8 }
        assert.deepStrictEqual(problemsOf(yield* Effect.promise(() => runConcurrently(protocol, options))), [])
      }
    }),
  300_000
)
