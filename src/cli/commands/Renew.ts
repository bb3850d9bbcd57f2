/**
 * `holdfast renew`: starts the TTL of a session anew, and so keeps all its locks.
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
    yield* show(json, renewed, `The session lasts for ${duration(renewed.expiresInMs)} from now.`)
  })).pipe(Command.withDescription("Start the TTL of a session anew, so that it keeps its locks"))
