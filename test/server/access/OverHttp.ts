/** A request for each HTTP endpoint. A missing endpoint is a type error. */
import { Effect } from "effect"
import { Api } from "../../../src/api/Api.ts"
import type { ApiClient } from "../../../src/client/transport/HttpOperations.ts"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { type Probes, type SecuredNode, toResult } from "./SecuredNode.ts"

type Endpoint = { [Group in keyof ApiClient]: `${Group}.${keyof ApiClient[Group] & string}` }[keyof ApiClient]

/** The operation, and the request's query or body. */
type Case = readonly [does: Operation | null, sent?: string | object]

const named = "?name=jobs%2Fa"
const name = "jobs/a"
const alone = { ttlMs: 5_000 }

const parameters: Readonly<Record<string, string>> = {
  name: "jobs%2Fa",
  account: "absent",
  key: "00000000",
  id: "absent"
}

const endpointsWith = (session: string): Readonly<Record<Endpoint, Case>> => ({
  "sessions.open": ["OpenSession", alone],
  "sessions.renewGiven": ["RenewSession", { session }],
  "sessions.renewMany": ["RenewSession", { sessions: [{ session }] }],
  "sessions.endGiven": ["EndSession", { session }],
  "sessions.list": ["sessions"],
  "locks.acquire": ["Acquire", alone],
  "locks.acquireNamed": ["Acquire", { name, ...alone }],
  "locks.release": ["Release", { session, token: 1 }],
  "locks.releaseNamed": ["Release", { name, session, token: 1 }],
  "locks.free": ["free", { dryRun: true }],
  "locks.freeNamed": ["free", { name, dryRun: true }],
  "locks.forget": ["forget", {}],
  "locks.forgetNamed": ["forget", { name }],
  "locks.check": ["check", { token: 1 }],
  "locks.checkNamed": ["check", { name, token: 1 }],
  "locks.get": ["get"],
  "locks.getNamed": ["get", named],
  "locks.explain": ["explain"],
  "locks.explainNamed": ["explain", named],
  "locks.history": ["history"],
  "locks.historyNamed": ["history", named],
  // Without a search term, this is the same list as over RPC.
  "locks.list": ["search", "?prefix=jobs/&contains=a"],
  "events.watch": ["watch", "?prefix=jobs/"],
  "cluster.status": ["status"],
  "cluster.view": ["view"],
  "cluster.overview": ["overview"],
  "cluster.viewPast": ["viewPast"],
  "cluster.overviewPast": ["overviewPast"],
  "cluster.members": ["members"],
  "cluster.addMember": ["addMember", { nodeId: "solo", raft: "127.0.0.1:1" }],
  "cluster.removeMember": ["removeMember"],
  "cluster.transferLeadership": ["transferLeadership", { to: "absent" }],
  "cluster.takeSnapshot": ["takeSnapshot"],
  "cluster.downloadSnapshot": ["downloadSnapshot"],
  "clients.list": ["clients"],
  "clients.viewConnections": ["viewConnections"],
  "clients.reportLosses": ["reportLosses", { losses: [] }],
  "clients.losses": ["losses", named],
  "clients.viewLosses": ["viewLosses", named],
  "access.whoAmI": ["whoAmI"],
  "access.logIn": ["whoAmI"],
  "access.logOut": [null],
  "access.accounts": ["accounts"],
  "access.applyAccounts": ["applyAccounts", { accounts: [] }],
  "access.makeKey": ["makeKey", { account: "new", may: ["see"] }],
  "access.setRights": ["setRights", { may: ["see"] }],
  "access.revoke": ["revoke"],
  "access.revokeKey": ["revoke"],
  "access.strangers": ["authenticationStatus"],
  "access.acts": ["accessLog"],
  "access.close": ["closeAccess"],
  "access.open": ["openAccess"],
  "health.alive": [null],
  "health.ready": [null],
  "health.metrics": ["scrape"]
})

const routes = Object.values(Api.groups).flatMap(({ endpoints, identifier }) =>
  Object.values<{ readonly identifier: string; readonly method: string; readonly path: string }>(endpoints).map((
    route
  ) => [`${identifier}.${route.identifier}` as Endpoint, route] as const)
)

/** This query turns a list into a search. */
const searched: Case = ["search", "?prefix=jobs/&contains=a"]

export const overHttp = ({ at, session }: SecuredNode["Service"]): Probes => {
  const all = routes.flatMap(([endpoint, route]) => {
    const usual = [endpoint, route, endpointsWith(session)[endpoint]] as const
    return endpoint === "locks.list" ? [usual, [`${endpoint}, searched`, route, searched] as const] : [usual]
  })
  return Object.fromEntries(all.map(([endpoint, { method, path }, [does, sent = {}]]) => {
    const query = typeof sent === "string" ? sent : ""
    const url = `http://${at.http}${path.replaceAll(/:(\w+)/g, (_, of: string) => parameters[of]!)}${query}`
    const body = method === "GET" ? {} : { body: JSON.stringify(sent) }
    const ask = async (key: string | null) => {
      const authorization = key === null ? undefined : { authorization: `Bearer ${key}` }
      const headers = { "content-type": "application/json", ...authorization }
      const answer = await fetch(url, { method, headers, ...body })
      const { status } = answer
      const isEndless = answer.headers.get("content-type")?.startsWith("text/event-stream")
      const text = isEndless ? await answer.body?.cancel() : await answer.text()
      const tag = status === 401 ? "Unauthenticated" : status === 403 ? "Forbidden" : status
      return toResult([tag, JSON.stringify([status, ...answer.headers, text])])
    }
    return [endpoint, { does, ask: (key) => Effect.promise(() => ask(key)) }]
  }))
}
