/** A request for each operation of the streaming API. */
import { Effect } from "effect"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { connect, type Item } from "../../ports/http/streaming/RawWebSocket.ts"
import { type Probes, type SecuredNode, toResult } from "./SecuredNode.ts"

const name = "jobs/a"

const denials = new Map<unknown, string>([[401, "Unauthenticated"], [403, "Forbidden"]])

export const overWebSocket = ({ at, session }: SecuredNode["Service"]): Probes => {
  const requests: Record<string, readonly [Operation, Item]> = {
    ping: ["whoAmI", {}],
    open: ["OpenSession", { ttlMs: 5_000 }],
    renew: ["RenewSession", { session }],
    end: ["EndSession", { session }],
    acquire: ["Acquire", { session, name, seq: 1 }],
    release: ["Release", { session, name, seq: 1, token: 1 }],
    get: ["get", { name }],
    check: ["check", { name, token: 1 }],
    free: ["free", { name, token: 999, withinMs: 0 }]
  }
  return Object.fromEntries(
    Object.entries(requests).map(([op, [does, fields]]) => {
      const ask = Effect.fnUntraced(function*(key: string | null) {
        const { call, first } = yield* connect(
          at.http,
          key === null ? {} : { headers: { authorization: `Bearer ${key}` } }
        )
        const response = first["event"] === "node" ? yield* call({ op, ...fields }) : first
        return toResult([denials.get(response["status"]), JSON.stringify([first, response])])
      }, Effect.scoped)
      return [op, { does, ask }]
    })
  )
}
