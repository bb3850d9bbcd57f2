/**
 * Maps internal identifiers to the public values that appear in the audit log, in metric labels and in spans.
 *
 * The internal identifiers may be renamed, but the public values are released and must not change. The node layer
 * cannot import this module, so its part of the table is in `node/tracing/SpanAttributeValues.ts`.
 */
import type * as Problems from "../api/Problems.ts"
import type { NodeStatus } from "../node/NodeStatus.ts"
import type { Operation, Requirement } from "./access/RequiredPermissions.ts"

/**
 * The public name of each client operation. Used in the audit log's `does` field, in span names and in `rpc.method`.
 */
export const operationNames = {
  OpenSession: "OpenSession",
  RenewSession: "RenewSession",
  EndSession: "EndSession",
  Acquire: "Acquire",
  Release: "Release",
  SetValue: "SetValue",
  Transact: "Transact",
  TransactBatch: "Transact",
  KeyTxn: "KeyTxn",
  keys: "keys",
  readKeys: "readKeys",
  free: "free",
  forget: "forget",
  check: "check",
  get: "get",
  holders: "holders",
  claim: "claim",
  session: "session",
  explain: "explain",
  history: "history",
  list: "list",
  search: "search",
  watch: "watch",
  sessions: "sessions",
  status: "status",
  downgradeTarget: "goesBackTo",
  members: "members",
  view: "view",
  overview: "overview",
  viewPast: "viewPast",
  overviewPast: "overviewPast",
  clients: "clients",
  viewConnections: "viewConnections",
  losses: "losses",
  viewLosses: "viewLosses",
  reportLosses: "reportLosses",
  scrape: "scrape",
  init: "init",
  addMember: "addMember",
  removeMember: "removeMember",
  transferLeadership: "transferLeadership",
  takeSnapshot: "takeSnapshot",
  downloadSnapshot: "downloadSnapshot",
  whoAmI: "whoAmI",
  accounts: "accounts",
  applyAccounts: "applyAccounts",
  makeKey: "makeKey",
  setRights: "setRights",
  revoke: "revoke",
  authenticationStatus: "strangers",
  accessLog: "acts",
  closeAccess: "closeAccess",
  openAccess: "openAccess"
} as const satisfies Record<Operation, string>

/** The public name of each permission. Used in the audit log field and the metric label named `right`. */
export const permissionNames = {
  look: "look",
  acquire: "acquire",
  free: "free",
  "some acquire": "some acquire",
  see: "see",
  backup: "backup",
  operate: "operate",
  admin: "admin",
  known: "known",
  own: "own",
  "cluster key": "cluster key"
} as const satisfies Record<Requirement, string>

type TagsOfClasses<Module> = {
  [Name in keyof Module]: Module[Name] extends new(...args: never) => { readonly _tag: infer Tag } ? Tag : never
}[keyof Module]

export type ProblemTag = TagsOfClasses<typeof Problems>

/**
 * The public name of each failure. Used in the audit log's `outcome` field and in the span attribute
 * `holdfast.outcome`.
 */
export const problemNames = {
  AccessRefused: "AccessRefused",
  AlreadyDone: "AlreadyDone",
  ChangeInProgress: "ChangeInProgress",
  ChangeRefused: "ChangeRefused",
  Deadlock: "Deadlock",
  Forbidden: "Forbidden",
  ForbiddenOrigin: "ForbiddenOrigin",
  InternalError: "InternalError",
  InvalidRequest: "InvalidRequest",
  LockHeld: "LockHeld",
  MethodNotAllowed: "MethodNotAllowed",
  ModeConflict: "ModeConflict",
  NoLeader: "NoLeader",
  NodeTooOld: "NodeTooOld",
  NotFound: "NotFound",
  NotHolder: "NotHolder",
  OutcomeUnknown: "OutcomeUnknown",
  Overloaded: "Overloaded",
  RequestStale: "RequestStale",
  SessionExpired: "SessionExpired",
  SnapshotFailed: "SnapshotFailed",
  TooLarge: "TooLarge",
  Unauthenticated: "Unauthenticated",
  UnsupportedMediaType: "UnsupportedMediaType",
  WaitTimeout: "WaitTimeout"
} as const satisfies Record<ProblemTag, string>

/** The metric label `role`. */
export const roleNames = {
  Leader: "leader",
  Follower: "follower",
  Candidate: "candidate",
  PreCandidate: "precandidate",
  Learner: "learner"
} as const satisfies Record<NodeStatus["role"], string>
