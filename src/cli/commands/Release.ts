/**
 * `holdfast release`: releases a lock taken by `holdfast acquire`. The session remains until its TTL expires.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { requireSession, requireToken, sessionFlag, tokenFlag, withHttpClient } from "../requests/HttpRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  session: sessionFlag,
  token: tokenFlag
}

export const release = Command.make(
  "release",
  flags,
  ({ json, name, nodes, session, token }) =>
    Effect.gen(function*() {
      const id = yield* requireSession(session)
      // A release needs no `seq`, because the session remembers the tokens that it has released.
      const payload = { session: id, token: yield* requireToken(token) }
      const released = yield* withHttpClient(
        nodes,
        name,
        (send) => send((client) => client.locks.release({ params: { name }, payload }))
      )
      yield* show(json, released, `Released ${JSON.stringify(name)}.`)
    })
).pipe(Command.withDescription("Release a lock taken by acquire"))
