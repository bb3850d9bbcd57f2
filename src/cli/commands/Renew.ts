/**
 * `holdfast renew`: restarts a session's TTL, so that the session keeps all its locks.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { requireSession, sessionFlag, withHttpClient } from "../requests/HttpRequests.ts"

const flags = { nodes: nodesFlag, json: jsonFlag, session: sessionFlag }

export const renew = Command.make("renew", flags, ({ json, nodes, session }) =>
  Effect.gen(function*() {
    const payload = { session: yield* requireSession(session) }
    const renewed = yield* withHttpClient(
      nodes,
      null,
      (send) => send((client) => client.sessions.renewGiven({ payload }))
    )
    yield* show(json, renewed, `Renewed the session. It expires in ${duration(renewed.expiresInMs)}.`)
  })).pipe(Command.withDescription("Restart a session's TTL, so that it keeps its locks"))
