/**
 * The OpenAPI description of each operation, with a working example that `/docs` prefills. A test checks that every
 * operation has an entry.
 */
import { lossesListedDefault } from "./LossReport.ts"

export interface Entry {
  readonly about: string
  /** An example request body. */
  readonly example?: Readonly<Record<string, unknown>>
  /** The default of `limit`, if it is not the usual page length. */
  readonly limitDefault?: number
}

const name = "nightly-report"
const runKey = "2026-03-14"

/** The session ID in examples: a placeholder that the user replaces with the ID from an earlier response. */
const session = "the-session-of-the-grant"

const acquire =
  "With `session`, the lock is held in that session, which you renew. Without it, the node opens a session with " +
  "`ttlMs` for this lock only, and returns its ID: renew it for as long as you hold the lock. Behind a proxy, wait " +
  "with `pollMs`."
const release = "Send the `session` and `token` of the grant. Retrying a release returns the same response."
const free =
  "For a holder that hangs or was killed. It gets a revocation notice, and has `withinMs` to release the lock. If " +
  "its client does not support notices, its whole session is revoked: `alsoEnds` lists the other locks that end."
const forget = "Deletes the record of `runKey`, or else all records of the lock, so that those keys can run again."
const check = "For a resource that validates each holder here. A token can become invalid right after the check. " +
  "A resource that tracks the highest token so far does not need this check."
const get = "A lock without holders and waiters is free. A lock that was never used returns the same response."
const explain = "Use it to find out why an acquire is waiting."
const history = "Nodes retain the most recent grants, a few thousand across all locks."
const renew = "Count the new TTL from when you sent the request, not from when the response arrived."
const end = "Also succeeds if the session has already ended."

/** The description and example of each operation, keyed by operation ID. */
export const operationDescriptions: Readonly<Record<string, Entry>> = {
  "sessions.open": {
    about: "A session can hold any number of locks, and all of them end with it. Renew it three times per TTL.",
    example: { ttlMs: 60_000, label: "somebody" }
  },
  "sessions.renewGiven": { about: renew, example: { session } },
  "sessions.renewMany": {
    about: `${renew} The renewals are independent: one can fail while the others succeed.`,
    example: { sessions: [{ session }] }
  },
  "sessions.endGiven": { about: end, example: { session } },
  "sessions.list": { about: "Session IDs are credentials, so the list shows labels instead." },

  "locks.acquire": { about: acquire, example: { ttlMs: 60_000, label: "somebody" } },
  "locks.release": { about: release, example: { session, token: 1 } },
  "locks.free": { about: free, example: { withinMs: 30_000, label: "somebody" } },
  "locks.forget": { about: forget, example: { runKey } },
  "locks.check": { about: check, example: { token: 1 } },
  "locks.get": { about: get },
  "locks.explain": { about: explain },
  "locks.history": { about: history },
  "locks.list": { about: "Free locks are not listed. The list is paginated." },
  "locks.acquireNamed": { about: acquire, example: { name, ttlMs: 60_000, label: "somebody" } },
  "locks.releaseNamed": { about: release, example: { name, session, token: 1 } },
  "locks.freeNamed": { about: free, example: { name, withinMs: 30_000, label: "somebody" } },
  "locks.forgetNamed": { about: forget, example: { name, runKey } },
  "locks.checkNamed": { about: check, example: { name, token: 1 } },
  "locks.getNamed": { about: get },
  "locks.explainNamed": { about: explain },
  "locks.historyNamed": { about: history },

  "events.watch": {
    about: "Server-sent events for as long as the connection lasts. The first event gives the starting position, " +
      "and a progress event follows 15 idle seconds. To resume after a disconnect, send the last ID you received."
  },

  "clients.list": {
    about: "This node queries all others, and reuses the result for one second plus 2 ms per client, at most a minute."
  },
  "clients.viewConnections": { about: "Includes the plain HTTP clients of the last five minutes." },
  "clients.reportLosses": {
    about: "For diagnostics only: it releases nothing. Duplicates and locks that you may not acquire are ignored.",
    example: { losses: [{ name, token: 1, cause: "paused", detail: "this process was paused for 16 s", agoMs: 0 }] }
  },
  "clients.losses": {
    about: "The losses that clients reported, and the expiries without a report. `limit` applies to each list.",
    limitDefault: lossesListedDefault
  },
  "clients.viewLosses": {
    about: "A node keeps its last 4,096 reports and 1,024 expiries. Without `periodMs`, it lists the latest 32 of each."
  },

  "access.whoAmI": { about: "Without a key, it shows the permissions of unauthenticated requests." },
  "access.logIn": { about: "For the dashboard. Send the key as a bearer token, from the browser to log in." },
  "access.logOut": { about: "The key itself stays valid." },
  "access.accounts": { about: "Keys are listed by ID. The keys themselves are not stored, so they cannot be shown." },
  "access.applyAccounts": {
    about: "Each listed account gets exactly these permissions, limits and identities, and keeps its keys.",
    example: { accounts: [{ account: "worker", may: ["acquire:jobs/*"] }], dryRun: true }
  },
  "access.makeKey": {
    about: "Only this response contains the key, so store it. Send `may` for a new account, and omit it to add a key.",
    example: { account: "worker", may: ["acquire:jobs/*"] }
  },
  "access.setRights": {
    about: "The new permissions replace the old ones immediately, including on open connections.",
    example: { may: ["acquire:jobs/*", "look:*"] }
  },
  "access.revoke": {
    about: "No node accepts the account's keys afterward. Its locks remain held until their sessions end."
  },
  "access.revokeKey": { about: "The account's other keys stay valid." },
  "access.strangers": {
    about: "Each node knows only its own clients, so query all nodes. Give each client a key before you enable " +
      "authentication."
  },
  "access.acts": { about: "The list is the same on every node. It identifies keys by ID." },
  "access.close": { about: "Give each program a key first. Afterward, nodes reject requests without one." },
  "access.open": { about: "Requests without a key regain the permissions they had before authentication was enabled." },

  "cluster.status": { about: "Works with or without a leader, and describes only this node." },
  "cluster.view": { about: "The dashboard's data for one node. Counters reset when the node starts." },
  "cluster.overview": { about: "This node queries all others, so the response waits for the slowest one." },
  "cluster.viewPast": { about: "The samples that this node has recorded, for the dashboard's charts." },
  "cluster.overviewPast": { about: "This node queries all others. A node that does not respond has no samples." },
  "cluster.members": { about: "Works with or without a leader." },
  "cluster.addMember": {
    about: "Start the new node on an empty data directory first. Members are added and removed one at a time.",
    example: { nodeId: "node4", raft: "127.0.0.1:9084" }
  },
  "cluster.removeMember": { about: "The node loses its vote immediately. You can stop it once you have the response." },
  "cluster.transferLeadership": {
    about: "Locks and sessions are not affected. Without `to`, the leader chooses the most up-to-date voter.",
    example: {}
  },
  "cluster.takeSnapshot": {
    about: "The snapshot replaces the log up to that point. Nodes also take snapshots automatically."
  },
  "cluster.downloadSnapshot": { about: "A backup of all locks and sessions, for `holdfast snapshot restore`." },

  "health.alive": { about: "For a supervisor that restarts the node if it does not respond." },
  "health.ready": { about: "For a load balancer: route requests to another node while this returns 503." },
  "health.metrics": { about: "The Prometheus text format." }
}

/** Examples for required parameters. */
export const parameterExamples: Readonly<Record<string, string>> = {
  name,
  session,
  id: "node4",
  account: "worker",
  key: "3fa9c07b"
}
