/**
 * The OpenAPI description of each field. The valid values of each field are described in `FieldSchemas.ts`.
 *
 * An entry keyed by `field` applies in every schema, unless there is a more specific `Schema.field` entry. A test
 * checks that every field has an entry.
 */
import { lossCauses } from "./LossReport.ts"
import { overloadLimits } from "./OverloadLimits.ts"

export const fieldDescription = (schema: string, field: string): string | undefined =>
  descriptions[`${schema}.${field}`] ?? descriptions[field]

const libraryVersion = "The version of the client's library; empty if it is unknown."

const keyToForget = "The run key to forget. Default: all keys."

const limitsReached = Object.entries(overloadLimits).map(([limit, meaning]) => `\`${limit}\`: ${meaning}`)

const causeOfLoss = `In a report: ${lossCauses.join(", ")}. In an expiry: session-expired, max-hold or force-released.`

const descriptions: Readonly<Record<string, string>> = {
  // Problems.
  type: "The problem type: the path of a page on this node that explains the problem and the remedy.",
  status: "The HTTP status.",
  title: "A short summary, which is the same for every problem of this type.",
  detail: "A human-readable explanation of this occurrence.",
  instance: "Identifies this occurrence. Nodes omit it.",
  field: "The invalid field, or `body` or `request` if the error concerns no single field.",
  reason: "Why the change is unsafe or impossible. The problem's page explains each reason.",
  circle: "The wait-for cycle of a deadlock: each client holds this lock and waits for the next one, and the last " +
    "waits for the first.",
  node: "The first node that does not support the request.",
  versionUnknown: "True if that node is down and its release is unknown.",
  "Overloaded.limit": `The limit that was reached. Later releases may add values. ${limitsReached.join("; ")}.`,
  retryAfterMs: "Milliseconds to wait before retrying.",
  "retry-after": "Seconds to wait before retrying.",

  // Sessions.
  session: "The ID of a client's lease. It is a credential: anyone who has it can renew or end the session, and " +
    "release its locks.",
  "AcquireAlone.session": "Absent: the node opens an implicit session for this lock, and returns its ID.",
  "AcquireInSession.session": "The session that will hold the lock, for as long as it is renewed.",
  ttlMs: "How many milliseconds the session lasts after its last renewal.",
  "AcquireInSession.ttlMs": "Ignored: the session has its own.",
  label: "A display name, which everyone can see. It need not be unique.",
  "AcquireInSession.label": "Ignored: the session has its own.",
  expiresInMs: "Milliseconds until the session expires, unless it is renewed.",
  holds: "How many locks the session holds.",
  waits: "How many locks the session is waiting for.",
  sessions: "The sessions on this page in creation order, without their IDs.",
  "Renewals.sessions": "The sessions to renew.",
  results: "For each session in request order, its renewal or its problem. Only a problem has a `type`.",

  // Access.
  account: "The account, which defines the permissions of its keys and owns the locks that they acquire.",
  "WhoAmI.account": "The key's account; null for a request without a key.",
  accounts: "All accounts, in creation order.",
  may: "The account's permissions. Each implies the preceding ones: look, acquire, free; and see, operate, admin. " +
    "`admin` also implies `backup`.",
  keys: "The valid keys, by ID. The keys themselves are not shown.",
  key: "The key's ID, as shown in the list of accounts.",
  "KeyMade.key": "The access key. It is never shown again.",
  madeAt: "When the key was created, by the leader's clock.",
  endsAt: "When the key expires; null if it never does.",
  "Key.pin": "The pin in the access key: the first half of the SHA-256 hash of the cluster's public key, in hex. " +
    "Null if the key has no pin.",
  "Access.nodeId": "The responding node.",
  lastUsedAt: "When the key was last used on this node; null if not since the node started. Each node tracks its own.",
  "Access.pins": "The pins of this node's cluster keys, the current one first.",
  "Access.since": "When this node began recording unauthenticated clients; null if it has no cluster key and " +
    "records none.",
  callers: "The last 1,000 clients without a key, by address.",
  "Stranger.may": "The permissions that a key would need for this client's requests.",
  lastAt: "The time of the client's last request.",
  acts: "The entries of the access log, oldest first.",
  "Act.at": "When the change was made, by the leader's clock.",
  "Act.by": "The account that made the change, or `operator` for the cluster key.",
  from: "The caller's address, which may be that of a proxy.",
  does: "The kind of change.",
  "Act.account": "The affected account; null if the change applies to the whole cluster.",
  "Act.may": "The account's new permissions; null if they did not change.",
  "Act.keys": "The IDs of the keys that were created or revoked.",
  revoked: "Always true: no node accepts the key anymore.",
  limits: "The account's quotas. An absent field means no limit. In a request, 0 removes a limit.",
  "AccountLimits.sessions": "The maximum number of sessions.",
  "AccountLimits.locks": "The maximum number of locks held or waited for.",
  waiters: "The maximum number of waiting acquires.",
  rate: "The maximum number of acquires per second on each node.",
  now: "With `true`, all of the account's locks end immediately. Only fencing tokens then protect the resources.",
  identities: "The workloads that authenticate as the account with an identity token.",
  issuer: "The issuer of the identity token, as written in the node's `oidcIssuers`.",
  subject: "The `sub` claim of the identity token. In a response with `subjectPrefix`, that prefix followed by `*`.",
  subjectPrefix: "Matches every `sub` claim with this prefix. An exact subject wins, then the longest prefix.",
  issuers: "The issuers in the responding node's `oidcIssuers`.",
  hasKeys: "Whether the responding node has usable signing keys of the issuer.",
  "ApplyAccounts.accounts": "The declared accounts.",
  "ApplyAccounts.dryRun": "With `true`, the response lists the differences and nothing changes.",
  prune: "With `true`, accounts that are not declared are removed with their keys.",
  "AccountsApplied.dryRun": "Whether the changes were only computed.",
  "AccountsApplied.changes": "The accounts that differed from the declaration.",
  "AccountChange.before": "The account before the change; null if it is new.",
  "AccountChange.after": "The account after the change; null if it is removed.",
  revokedKeys: "The number of access keys that are revoked with a removed account.",
  unlisted: "The accounts that are not declared and are kept.",
  unknownIssuers: "The declared issuers that are not in the responding node's `oidcIssuers`.",
  loggedOut: "Always true: the response clears the login cookie.",
  closed: "Whether authentication is enabled, so that nodes reject requests without a key.",
  "NewKey.expiresInMs": "Milliseconds until the key expires. If absent, the key never expires.",

  // Locks.
  name: "The name of the lock.",
  owner: "Distinguishes holders within a session: two owners exclude each other. Default: empty.",
  "Release.owner": "The owner that holds the lock. If absent, the session and token identify the grant.",
  mode: "`exclusive` for one holder, or as many as there are permits; `shared` for any number of readers.",
  "Lock.mode": "The mode of the current holders or lock-delays; null if there are none.",
  permits: "The maximum number of concurrent holders. More than 1 makes the lock a semaphore. The number stays in " +
    "effect until the lock is idle.",
  waitMs:
    "How many milliseconds to wait in the queue. If 0 or absent, the request does not wait, and leaves the queue.",
  pollMs: "If the lock is not granted within this many milliseconds, the response is 202. To keep your queue " +
    "position, repeat the request with the `session` and `owner` from that response. `waitMs` counts from the " +
    "first request.",
  waiting: "Always true: the lock is not granted yet, and the session keeps its queue position while it is alive.",
  "Waiting.session": "The waiting session. Send it with the next request.",
  "Waiting.expiresInMs": "Milliseconds until the session expires. Your next request renews an implicit session; " +
    "renew your own session yourself.",
  lockDelayMs: "How many milliseconds the lock stays unavailable after this grant expires. A release causes no delay.",
  maxHoldMs: "The maximum duration of this grant in milliseconds, even if it is renewed. Default: unlimited.",
  value: "A string set by the holder, visible to everyone who reads the lock.",
  take: "How many permits the grant takes. Default: 1.",
  resize: "Applies `permits` to a lock that is in use. Later requests with another number then get this one.",
  takeBackMs: "Force-releases the lock, like `free`: its holders have this many milliseconds to release it, while " +
    "this request waits in the queue. If 0 or absent, nothing is force-released: only `free` ends a grant immediately.",
  holding: "The locks that the caller holds until this request completes. The cluster uses them to detect a " +
    "deadlock and reject the request.",
  runKey: "Identifies one run of a job, such as its scheduled date. The lock is not granted for a key that it has " +
    "completed.",
  "Forget.runKey": keyToForget,
  "ForgetNamed.runKey": keyToForget,
  complete: "Records the grant's run key as complete. Set it only if the work has succeeded.",
  completed: "Whether the grant completed its run key. Absent if it had none, or has not ended.",
  "Released.completed": "Whether the lock has a record of a run key that this token completed. Present only if the " +
    "request set `complete`.",
  completedAtMs: "When the run key was completed, in Unix milliseconds by the clock of the leader at that time.",
  completions: "The lock's last 256 completed run keys, newest first. Absent if there are none.",
  byPrefix: "Selects all locks whose names start with `name`.",
  forgotten: "How many records of run keys were deleted.",
  withinMs: "How many milliseconds the holder has to release the lock. 0 ends the grant immediately.",
  "Free.reason": "The reason for the force-release, which is shown to the holder.",
  "FreeNamed.reason": "The reason for the force-release, which is shown to the holder.",
  "Notice.reason": "The reason for the force-release, if one was given.",
  "Free.label": "The caller's name, which is shown to the holder.",
  "FreeNamed.label": "The caller's name, which is shown to the holder.",
  "Free.token": "The grant to end. Required only if the lock has several holders.",
  "FreeNamed.token": "The grant to end. Required only if the lock has several holders.",
  scope: "`session` revokes the holder's whole session. Clients that do not support revocation notices always lose " +
    "the whole session.",
  dryRun: "Reports what would end and when, without changing anything.",
  freed: "Always true: if the lock has no holder, the response is a problem.",
  endsInMs: "Milliseconds until the grant ends at the latest.",
  alsoEnds: "The other locks that also end, because the whole session is revoked.",
  words: "Has no effect. The client packages send it for older nodes.",
  notices: "The revocation notices for the session's locks. Absent if there are none.",
  "Lock.notices": "The grants that are being force-released. Present only in searches, for locks with such grants.",
  "Explanation.notices": "The grants that are being force-released, and when each ends at the latest. Absent if " +
    "there are none.",
  "OpenSession.notices": "Declares that the client reads `notices` in renewal responses, so that a force-release " +
    "can end one lock instead of the whole session.",
  leaves: "Declares that the client has finished and will send no more requests in the session. Its locks stay held " +
    "until the TTL expires, and can be force-released immediately.",
  kept: "The client has finished, and the lock stays held until `expiresInMs` has passed. Absent otherwise.",
  lock: "The name of the lock.",
  by: "The caller that is force-releasing the lock.",
  seq: "An increasing sequence number within the session. A request that is retried with the same number takes " +
    "effect once.",
  seqDone: "Acknowledges all outcomes up to this `seq`, so that the session can discard them.",
  token: "The grant's fencing token. Every later grant, of any lock, has a greater one. Send it to the resource " +
    "that the lock protects.",
  "Grant.expiresInMs": "Milliseconds until the grant ends, with its session or by `maxHoldMs`.",
  expires: "`never` if there is no expiry. The related durations are then 2,147,483,647 and have no meaning.",
  "Holder.expiresInMs": "Milliseconds until the grant ends, with its session or by `maxHoldMs`.",
  holdEndsInMs: "Milliseconds until `maxHoldMs` ends the grant. Absent without a `maxHoldMs`.",
  heldMs: "How many milliseconds the holder has held the lock.",
  holders: "The current holders, in grant order.",
  "LockHeld.holders": "The first 100 current holders, in grant order.",
  queueLength: "How many requests are waiting for the lock.",
  at: "When the event occurred, by the clock of the leader at that time. Absent if it was not recorded.",
  lockDelayLeftMs: "The remaining lock-delay in milliseconds; 0 if there is none.",
  stateAgeMs: "The age of the state in which the node counts locks and sessions; 0 while it is current. Null if the " +
    "node has not caught up with a leader since it started, so that its counts mean nothing.",
  "NodeView.longestWaitMs": "The duration of the longest current wait for a lock; 0 if there are no waiters.",
  "NodeSample.longestWaitMs": "The duration of the longest wait at that time; 0 if there were no waiters.",
  longestWaitMs: "How long the first waiter has waited. Present only in searches, for locks with a queue.",
  waitingOn: "The chain of locks that blocks the holder: the lock that it waits for, the lock that that lock's " +
    "holder waits for, and so on. The last one is the root cause. Absent if the holder is not waiting.",
  renewedMs: "Milliseconds since the holder renewed its session. Present only in searches and `explain`.",
  lastToken: "The token of the lock's latest grant. Null if the lock was never used, or was idle and has been " +
    "evicted; its next token is still greater.",
  valid: "Whether the token belongs to a current holder.",
  released: "Always true: if nothing could be released, the response is a problem.",
  locks: "The locks on this page, sorted by `order`, or else by the UTF-8 bytes of their names.",

  queue: "The first 1,000 waiting requests, in the order in which they will be served.",
  position: "The position in the queue: 1 is next.",
  waitedMs: "How many milliseconds the request has waited.",
  waitEndsInMs: "Milliseconds until the request times out.",
  estimatedWaitMs: "The estimated milliseconds until the grant, based on typical holds; null if there is no estimate.",
  estimate: "How long a new exclusive acquire would wait.",
  "Estimate.waitMs": "The estimated milliseconds until the grant, based on typical holds. Null if no earlier hold " +
    "is recorded, or the current hold has outlasted all of them.",
  atMostMs: "The longest possible wait in milliseconds; null unless all requests ahead have a `maxHoldMs`.",
  typicalHoldMs: "The median duration of this lock's recorded holds; null if there are none.",
  holdsSeen: "How many recorded holds the median is based on.",
  history: "The lock's grants: current ones first, then past ones, most recently ended first.",
  grantedAt: "When the lock was granted, by the clock of the leader at that time; null if it was not recorded.",
  endedAt: "When the grant ended, by the clock of the leader at that time; null while it lasts.",
  "Hold.heldMs": "How many milliseconds the lock was held, or has been held so far.",
  ended: "How the grant ended; null while it lasts. `withdrawn`: the client disconnected before the response.",

  // Lists and reads.
  cursor: "The start of the next page. Send it as `cursor` in the next request. Null on the last page.",
  contains: "Lists only locks whose names contain this string, ignoring case and accents.",
  holder: "Lists only locks with a holder whose label or owner contains this string.",
  order: "The sort order: `name`, `holder`, `held` (longest hold), `waiting` (longest queue) or `waited` (longest " +
    "wait). The last two list only locks with waiters. Only `name` supports further pages.",
  prefix: "Selects only locks whose names start with this.",
  limit: "The maximum number of entries on a page.",
  consistency: "`linearizable` reads what the cluster has committed, and `stale` what the responding node has applied.",

  // Events.
  event: "The event type. `gap`: events are missing here. `at`: there are no other events up to this ID. `cut-off`: " +
    "the node is ending the stream.",
  data: "The event's payload, as JSON.",
  "last-event-id": "The ID of the last received event, after which the stream resumes. Browsers send it automatically.",
  lastEventId: "Equivalent to the `Last-Event-ID` header, which a browser cannot send with its first request.",

  // The cluster.
  nodeId: "The name of the node.",
  id: "The name of the member to remove.",
  to: "The node that should become leader. Default: the most up-to-date voter.",
  state: "The node's role in its term. A learner does not take part in elections.",
  term: "The Raft term. Each election starts a term, and each term has at most one leader.",
  leaderId: "The leader of this term; null while none is known.",
  commitIndex: "The index of the last log entry that the node knows to be committed.",
  lastApplied: "The index of the last log entry that the node has applied.",
  lastLogIndex: "The index of the last entry in the node's log.",
  members: "The cluster's members, according to the node.",
  uptimeMs: "The node's uptime in milliseconds.",
  version: "The Holdfast version that the node runs.",
  clusterId: "The ID of the node's cluster. Absent until the node has bootstrapped or joined a cluster.",
  memory: "The memory for locks and sessions. Every node stores all of them.",
  usedBytes: "The estimated size of all locks and sessions.",
  maxBytes: "The quota of the node with the least memory. Beyond it, new locks and sessions are rejected.",
  waitsFor: "Why the node cannot make progress (no leader, a full disk, a lag), and what to do. Absent otherwise.",
  diagnoses: "The slow nodes, faulty links and other problems that the node knows of. Absent if there are none.",
  "Diagnosis.nodeId": "The node that has the problem.",
  "Diagnosis.cause": "The kind of problem.",
  "Diagnosis.peer": "The other end, if a single link is at fault.",
  "Diagnosis.message": "One sentence, such as `node2: disk syncs take 2.0 s`.",
  grantsInMs: "Milliseconds until a cluster that was restored from a backup grants locks again. Absent otherwise.",
  raft: "The node's address for other nodes, as `host:port`.",
  http: "The node's HTTP address, as `host:port`; null for a peer that has not reported it yet.",
  rpc: "The node's client RPC address, as `host:port`; null for a peer that has not reported it yet.",
  voter: "Whether the node is a voter, rather than a learner.",
  self: "Whether this is the responding node.",
  removed: "Always true: if the member could not be removed, the response is a problem.",
  index: "The index of the last log entry that the snapshot covers.",
  bytes: "The size of the snapshot file.",

  snapshotIndex: "The index of the last entry in the node's latest snapshot; 0 if it has none.",
  stalled: "Why the node rejects writes; null while it accepts them.",
  dev: "Whether `holdfast dev` runs the node, so that its dashboard can inject faults.",
  peers: "This node's links to the other members.",
  leaderMs: "Milliseconds since `leaderId` changed.",
  linkMs: "Milliseconds since `linked` changed, or since this node started.",
  linked: "Whether the node and the peer are connected in both directions.",
  lagEntries: "How many log entries the peer has not acknowledged; null unless this node is the leader.",
  cut: "Whether the link was cut deliberately, which only `holdfast dev` can do.",
  lockCount: "The number of locks that are held or waited for.",
  heldCount: "The number of current grants.",
  waitingCount: "The number of waiting acquires.",
  sessionCount: "The number of sessions.",
  counts: "The node's counters since it started.",
  grants: "Locks granted.",
  releases: "Grants that their clients released.",
  expiries: "Grants that ended without a release.",
  waitSeconds: "The total wait time of all grants, in seconds.",
  commits: "Entries that this node proposed as leader, and applied.",
  commitSeconds: "The total duration of these commits, in seconds.",
  appends: "Log writes, each with an fsync.",
  appendSeconds: "The total duration of these writes, in seconds.",
  nodes: "All members, ordered by name.",
  samples: "The node's state every few seconds, oldest first. Empty if the node does not respond or has just started.",
  agoMs: "The age of the sample in milliseconds.",
  view: "The node's own report; null if it does not respond.",
  silence: "Why the node does not respond; null if it does.",

  // Clients and losses.
  clients: "The clients on this page, ordered by label.",
  connections: "The connections on this page, oldest first.",
  clientId: "The ID that the client chose, or else one that the node derived. It is not a credential.",
  library: "The name of the client's library; empty if it is unknown.",
  "Client.version": libraryVersion,
  "ClientConnection.version": libraryVersion,
  "ClientGroup.version": libraryVersion,
  transport: "The protocol of the client's connection.",
  address: "The IP address of the client, or of its proxy.",
  ageMs: "Milliseconds since the client connected.",
  idleMs: "Milliseconds since the connection opened or renewed a session, or since the last plain HTTP request. Null " +
    "if it has not, and for Redis and etcd.",
  queuedRequests: "How many of the client's requests wait for admission. Absent if there are none.",
  rejectedRequests: "How many requests admission control has rejected on the client's current connections. Absent if " +
    "there are none.",
  heldBackAcquires: "How many acquires wait inside the client, according to the client. Absent if there are none.",
  failedAcquires: "How many acquires have failed as overloaded inside the client during its current connections, " +
    "according to the client. Absent if there are none.",
  requestsPerSecond: "The request rate of a plain HTTP client at the overloaded nodes. Absent otherwise.",
  backlog: "The ten matching clients with the most queued requests, held-back acquires and requests per second. " +
    "Absent if there are none.",
  spareNodeIds: "The nodes to which the client has further connections.",
  total: "The number of matching clients on all pages.",
  summary: "The 50 largest groups of matching clients, by library, version and transport.",
  count: "The number of clients in the group.",
  search: "Selects the clients with this text in their label, account, library, version or address. Ignores case " +
    "and accents.",
  missingNodes: "The members whose data is missing from this response.",
  "MissingNode.reason": "Why the data is missing.",
  losses: "Lost locks, as their clients reported them.",
  cause: `The cause according to the client: ${lossCauses.join(", ")}. Any other value counts as unknown.`,
  "Losses.expiries": "Grants that the cluster ended without a release, and that have no known report. Newest first.",
  "NodeLosses.expiries": "Grants that the cluster ended without a release, reported or not.",
  truncated: "Whether the period has more losses than the nodes keep.",
  coverage: "How far back the records of the responding nodes are complete.",
  reportsMs: "Reports of losses older than this may be missing.",
  expiriesMs: "Expiries older than this may be missing. Null if none is missing, and 0 if no node is up to date.",
  periodMs: "Selects only the losses of this many past milliseconds.",
  causes: "All matching losses and expiries by cause, regardless of `limit`.",
  reported: "True for losses that clients reported, and false for expiries.",
  names: "The locks of the latest losses, at most three.",
  nameCount: "The number of distinct locks.",
  labels: "The clients of the latest losses, at most three.",
  labelCount: "The number of distinct client labels.",
  "LossGroup.cause": causeOfLoss,
  "LossGroup.count": "The number of losses.",
  "LossGroup.agoMs": "Milliseconds since the latest loss.",
  "LossGroup.detail": "The explanation of the latest loss.",
  "Loss.cause": causeOfLoss,
  "Loss.agoMs": "Milliseconds since the loss.",
  "LossReport.agoMs": "Milliseconds since the loss.",
  keyKnown: "Set if the node knows the access key, which is revoked or expired. Another node would reject it too.",
  unauthenticated: "Set if the credentials became invalid during the acquire, as when the account was revoked.",
  forceRelease: "Who force-released the session (`by`) and why (`reason`), if the node remembers that.",

  // Health.
  alive: "Always true: a dead node does not respond.",
  ready: "Always true: a node that is not ready returns 503."
}
