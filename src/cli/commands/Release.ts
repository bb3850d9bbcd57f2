/**
 * `holdfast release`: releases a lock that `holdfast acquire` took. A session that was made for it stays until its
 *   TTL ends.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { askHttp, givenSession, givenToken, sessionFlag, tokenFlag } from "../requests/HttpRequests.ts"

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
      const id = yield* givenSession(session)
      // A release needs no number, because a session remembers what it has released by token.
      const payload = { session: id, token: yield* givenToken(token) }
      const released = yield* askHttp(
        nodes,
        name,
        (ask) => ask((client) => client.locks.release({ params: { name }, payload }))
      )
      yield* show(json, released, `${JSON.stringify(name)} is released.`)
    })
).pipe(Command.withDescription("Give back a lock that was acquired"))
