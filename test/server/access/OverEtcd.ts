/** What clients of etcd can ask for, over a connection within the machine. */
import { Effect } from "effect"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import type { Message } from "../../../src/ports/etcd/grpc/Protobuf.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { open } from "../../ports/etcd/support/RawEtcd.ts"
import { type Probes, type SecuredNode, toResult } from "./SecuredNode.ts"

/** A lease that nobody has. */
const id = 1n << 62n
const own = Buffer.from(`jobs/a/${id.toString(16)}`)
const end = Buffer.from("jobs/a0")

type Call = readonly [does: Operation, path: string, said: Buffer, answer: Message<unknown, never>]

const calls: Readonly<Record<string, Call>> = {
  Range: ["get", "KV/Range", Messages.RangeRequest.encode({ key: Buffer.from("jobs/a") }), Messages.RangeResponse],
  "Range of a queue": [
    "get",
    "KV/Range",
    Messages.RangeRequest.encode({ key: Buffer.from("jobs/a/"), rangeEnd: end }),
    Messages.RangeResponse
  ],
  "Range of an own key": ["claim", "KV/Range", Messages.RangeRequest.encode({ key: own }), Messages.RangeResponse],
  Txn: [
    "Acquire",
    "KV/Txn",
    Messages.TxnRequest.encode({ compare: [{ key: own, target: 1 }], success: [{ put: { key: own, lease: id } }] }),
    Messages.TxnResponse
  ],
  LeaseGrant: [
    "OpenSession",
    "Lease/LeaseGrant",
    Messages.LeaseGrantRequest.encode({ ttl: 5 }),
    Messages.HeaderResponse
  ],
  LeaseKeepAlive: [
    "RenewSession",
    "Lease/LeaseKeepAlive",
    Messages.LeaseRequest.encode({ id }),
    Messages.HeaderResponse
  ],
  LeaseTimeToLive: ["session", "Lease/LeaseTimeToLive", Messages.LeaseRequest.encode({ id }), Messages.HeaderResponse],
  LeaseRevoke: ["EndSession", "Lease/LeaseRevoke", Messages.LeaseRequest.encode({ id }), Messages.HeaderResponse]
}

export const overEtcd = ({ at }: SecuredNode["Service"]): Probes =>
  Object.fromEntries(
    Object.entries(calls).map(([name, [does, path, said, answer]]) => {
      const ask = Effect.fnUntraced(
        function*(key: string | null) {
          const client = yield* open(at.etcd)
          const bytes = { decode: (said: Buffer) => said, encode: (said: Buffer) => said }
          const heard = yield* client.call(
            `/etcdserverpb.${path}`,
            bytes,
            said,
            answer,
            key === null ? {} : { token: key }
          )
          const shown = JSON.stringify(heard, (_, value) => typeof value === "bigint" ? String(value) : value)
          return toResult([refusals.get(heard.status), shown])
        },
        Effect.scoped,
        Effect.orDie
      )
      return [name, { does, ask }]
    })
  )

const refusals: ReadonlyMap<number, string> = new Map([
  [statuses.unauthenticated, "Unauthenticated"],
  [statuses.permissionDenied, "Forbidden"]
])
