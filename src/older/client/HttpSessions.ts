/**
 * Renews and ends sessions over HTTP. The id of a session is a credential, and URLs stand in the logs of proxies. So
 * only nodes of the first release, which know no other way, get the id in the URL.
 */
import { Effect } from "effect"
import type { SessionId } from "../../api/Fields.ts"
import type { Operation, Outcome } from "../../api/rpc/Conversation.ts"
import type { ApiClient, InSession, NodeClient } from "../../client/transport/HttpOperations.ts"
import { NodeVersion } from "./NodeVersion.ts"
import { unsupportedField } from "./OlderNode.ts"

export const renewSession = ({ client, version }: NodeClient, session: SessionId) =>
  version.either(
    client.sessions.renewGiven({ payload: { session } }),
    client.sessions.renew({ params: { session } })
  )

/** With `ttlMs` the session gets another TTL, and the answer says which one counts. */
export const renewalOutcome = (
  node: NodeClient,
  inSession: InSession,
  { _tag, id, ...asked }: Renewal
): Effect.Effect<Outcome, unknown> =>
  Effect.map(
    asked.ttlMs === undefined ? renewSession(node, inSession.session) : node.version.either(
      node.client.sessions.renewGiven({ payload: { ...inSession, ...asked } }),
      Effect.suspend(() => Effect.fail(unsupportedField("ttlMs"))),
      3
    ),
    ({ notices, ttlMs }) => ({
      _tag: "SessionRenewed",
      id,
      ...(notices === undefined ? undefined : { notices }),
      ...(asked.ttlMs === undefined ? undefined : { ttlMs })
    })
  )

export const endSession = ({ client, version }: NodeClient, session: SessionId) =>
  version.either(
    client.sessions.endGiven({ payload: { session } }),
    client.sessions.end({ params: { session } })
  )

type Renewal = Extract<Operation, { readonly _tag: "RenewSession" }>

/** First asks the node something that each release knows, to find out what it understands. */
export const probeVersion = (client: ApiClient): Effect.Effect<NodeClient, unknown> => {
  const version = new NodeVersion()
  return Effect.as(version.note(client.health.alive()), { client, version })
}
