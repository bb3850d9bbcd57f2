/**
 * `holdfast release`: releases a lock taken by `holdfast acquire`. The session remains until its TTL expires.
 */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import {
  expectedToken,
  parseToken,
  requireSession,
  requireToken,
  sessionFlag,
  withHttpClient
} from "../requests/HttpRequests.ts"
import * as ScriptGrants from "../requests/ScriptGrants.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  session: sessionFlag,
  token: Flag.String("token").pipe(
    Flag.withDescription("The grant's fencing token (default: that of the script's last acquire, or HOLDFAST_TOKEN)"),
    Flag.withMetavar("number"),
    Flag.filterMap(parseToken, expectedToken),
    Flag.optional
  )
}

export const release = Command.make(
  "release",
  flags,
  ({ json, name, nodes, session, token }) =>
    Effect.gen(function*() {
      const id = yield* requireSession(session)
      // A release needs no `seq`, because the session remembers the tokens that it has released.
      const payload = { session: id, token: yield* requireToken(Option.orElse(token, () => tokenFromEnv(id, name))) }
      const released = yield* withHttpClient(
        nodes,
        name,
        (send) => send((client) => client.locks.release({ params: { name }, payload }))
      )
      yield* show(json, released, `Released ${JSON.stringify(name)}.`)
    })
).pipe(Command.withDescription("Release a lock taken by acquire"))

/** `HOLDFAST_TOKEN` belongs to the lock in `HOLDFAST_LOCK`, which is only the latest of the script's locks. */
const tokenFromEnv = (session: SessionId, name: string): Option.Option<number> => {
  const { HOLDFAST_LOCK: latest, HOLDFAST_TOKEN: token = "" } = process.env
  const recorded = latest === name ? undefined : ScriptGrants.tokenOf(ScriptGrants.of(session), name)
  return recorded === undefined ? parseToken(token) : Option.some(recorded)
}
