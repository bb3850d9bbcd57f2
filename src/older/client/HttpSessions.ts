/**
 * Renews and ends sessions over HTTP. A session ID is a credential, and should stay out of URLs because proxies log
 * them. The client puts the ID in the URL only for nodes of the first release, which accept it nowhere else.
 */
import { Effect } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Operation, Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { ApiClient, InSession, NodeClient, RequestError } from "../../client/transport/HttpOperations.ts"
import { unsupportedField } from "./LegacyRequestTranslation.ts"
import { NodeVersion } from "./NodeVersionTracker.ts"

export const renewSession = ({ client, version }: NodeClient, session: SessionId) =>
  version.either(
    client.sessions.renewGiven({ payload: { session } }),
    client.sessions.renew({ params: { session } })
  )

/** Renews a session. If `ttlMs` is set, the renewal changes the TTL and the outcome reports the effective TTL. */
export const renewalOutcome = (
  node: NodeClient,
  inSession: InSession,
  { _tag, id, ...fields }: Renewal
): Effect.Effect<Outcome, RequestError> =>
  Effect.map(
    fields.ttlMs === undefined ? renewSession(node, inSession.session) : node.version.either(
      node.client.sessions.renewGiven({ payload: { ...inSession, ...fields } }),
      Effect.suspend(() => Effect.fail(unsupportedField("ttlMs"))),
      3
    ),
    ({ notices, ttlMs }) => ({
      _tag: "SessionRenewed",
      id,
      ...(notices === undefined ? undefined : { notices }),
      ...(fields.ttlMs === undefined ? undefined : { ttlMs })
    })
  )

export const endSession = ({ client, version }: NodeClient, session: SessionId) =>
  version.either(
    client.sessions.endGiven({ payload: { session } }),
    client.sessions.end({ params: { session } })
  )

type Renewal = Extract<Operation, { readonly _tag: "RenewSession" }>

/** Detects the node's API version with a request that every release supports. */
export const probeVersion = (client: ApiClient): Effect.Effect<NodeClient, RequestError> => {
  const version = new NodeVersion()
  return Effect.as(version.note(client.health.alive()), { client, version })
}
