/**
 * `holdfast renew`: restarts a session's TTL, which keeps all its locks.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import { probeVersion, renewSession } from "../../older/client/HttpSessions.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { askHttp, givenSession, sessionFlag } from "../requests/HttpRequests.ts"

const flags = { nodes: nodesFlag, json: jsonFlag, session: sessionFlag }

export const renew = Command.make("renew", flags, ({ json, nodes, session }) =>
  Effect.gen(function*() {
    const id = yield* givenSession(session)
    const renewed = yield* askHttp(nodes, null, (ask) =>
      ask((client) =>
        Effect.flatMap(probeVersion(client), (node) => renewSession(node, id))
      ))
    yield* show(json, renewed, `Renewed the session. It expires in ${duration(renewed.expiresInMs)}.`)
  })).pipe(Command.withDescription("Restart a session's TTL, so that it keeps its locks"))
