/**
 * Maps a node's internal identifiers to the public values that appear in spans. The internal identifiers may be
 * renamed, but the public values are released and must not change. `server/AuditAndMetricLabels.ts` has the rest of the
 * table.
 */
import type { Answer, Command, Reply } from "../Command.ts"
import type { Failure } from "../requests/PendingRequests.ts"

/** The span attribute `holdfast.command`. */
export const commandNames = {
  OpenSession: "OpenSession",
  RenewSession: "RenewSession",
  EndSession: "EndSession",
  Acquire: "Acquire",
  Release: "Release",
  SetValue: "SetValue",
  Transact: "Transact",
  TransactBatch: "Transact",
  KeyTxn: "KeyTxn",
  Abandon: "Abandon",
  Free: "Free",
  Forget: "Forget",
  Tick: "Tick",
  MakeKey: "MakeKey",
  SetRights: "SetRights",
  Revoke: "Revoke",
  RequireKey: "RequireKey",
  Close: "Close",
  Open: "Open",
  ApplyAccounts: "ApplyAccounts"
} as const satisfies Record<Command["_tag"], string>

/** The span attribute `holdfast.outcome` of a request that got a response. */
export const responseNames = {
  SessionOpened: "SessionOpened",
  SessionRenewed: "SessionRenewed",
  SessionExpired: "SessionExpired",
  SessionEnded: "SessionEnded",
  Granted: "Granted",
  LockHeld: "LockHeld",
  WaitTimedOut: "WaitTimedOut",
  ModeConflict: "ModeConflict",
  Superseded: "Superseded",
  Released: "Released",
  ValueSet: "ValueSet",
  Transacted: "Transacted",
  BatchTransacted: "Transacted",
  Conflict: "Conflict",
  KeyTxnDone: "KeyTxnDone",
  Keys: "Keys",
  KeyRead: "KeyRead",
  KeyEvents: "KeyEvents",
  TouchedKeys: "TouchedKeys",
  NotHolder: "NotHolder",
  RequestStale: "RequestStale",
  TooManyOutcomes: "TooManyOutcomes",
  Abandoned: "Abandoned",
  Freed: "Freed",
  AlreadyDone: "AlreadyDone",
  Forgotten: "Forgotten",
  RunKeysFull: "RunKeysFull",
  EndsOthers: "EndsOthers",
  TokenNeeded: "TokenNeeded",
  Deadlock: "Deadlock",
  LimitReached: "LimitReached",
  NodeTooOld: "NodeTooOld",
  AccessChanged: "AccessChanged",
  AccessRefused: "AccessRefused",
  Lock: "Lock",
  Locks: "Locks",
  Sessions: "Sessions",
  Check: "Check",
  Holders: "Holders",
  Claim: "Claim",
  Session: "Session",
  Search: "Search",
  Explain: "Explain",
  History: "History",
  AccessChanges: "AccessChanges"
} as const satisfies Record<(Reply | Answer)["_tag"], string>

/** Why a span ends while its request is still undecided. */
export type Interruption = "hung up" | "sent again" | "not-leader" | "left"

/** The span attribute `holdfast.outcome` of a request that got no response. */
export const noResponseNames = {
  "no-leader": "no-leader",
  overloaded: "overloaded",
  "outcome-unknown": "outcome-unknown",
  "hung up": "hung up",
  "sent again": "sent again",
  "not-leader": "not-leader",
  left: "left"
} as const satisfies Record<Failure | Interruption, string>
