/**
 * Administration of accounts and access keys, for HTTP and RPC. Each change is a Raft log entry, which this node
 * applies before it responds.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import type { AccessCommand, AccessRejectionReason } from "../../access/AccessCommand.ts"
import { type AccessKey, format, hashOf, make as makeKey } from "../../access/AccessKeyFormat.ts"
import { type AccessLogEntry, type Account, type AccountLimits, anonymous, idOf } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import { actionOf } from "../../access/RestoreRecord.ts"
import type {
  AccessView,
  Accounts,
  AccountsApplied,
  AccountView,
  ActsView,
  ActView,
  ApplyAccounts,
  KeyMade,
  NewKey,
  RightsSet,
  WhoAmI
} from "../../api/AccessEndpoints.ts"
import { AccessRefused, type NodeTooOld, NotFound, type Unavailable } from "../../api/Problems.ts"
import type { ClusterKey } from "../../net/ClusterKeyFile.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"
import { type IssuerState, TokenVerifier } from "../identity/TokenVerifier.ts"
import { nodeBehind, nodeTooOld, orUnavailable, unavailable } from "../locks/ErrorMapping.ts"
import { wallTime } from "../TimestampFormat.ts"
import { awaitAccess } from "./AccessTableCatchUp.ts"
import { makeApplyAccounts } from "./ApplyAccounts.ts"
import { audited } from "./Audit.ts"
import { Guard } from "./AuthorizationGuard.ts"
import { accountOf, type Caller, CurrentCaller } from "./Caller.ts"
import { anonymousIsUnrestricted, confusableName, tooManyAccounts } from "./DenialMessages.ts"
import { checkDisabling, enableAuthentication } from "./EnableAuthentication.ts"
import { replacingExpiredKey } from "./ExpiredKeys.ts"
import type { UnauthenticatedCallers } from "./UnauthenticatedCallers.ts"

export class AccessAdmin extends Context.Service<AccessAdmin, {
  /** The current caller's permissions, according to this node. */
  readonly whoAmI: Effect.Effect<WhoAmI>
  readonly accounts: Effect.Effect<Accounts>
  /** Makes the accounts match a declaration: see `ApplyAccounts.ts`. */
  readonly applyAccounts: (
    request: ApplyAccounts
  ) => Effect.Effect<AccountsApplied, AccessRefused | NodeTooOld | Unavailable>
  /**
   * Creates an access key. The key appears only in the response; the cluster stores its hash. For a new account, the
   * request must specify permissions.
   */
  readonly makeKey: (key: NewKey) => Effect.Effect<KeyMade, AccessRefused | NodeTooOld | Unavailable>
  readonly setRights: (
    permissions: RightsSet
  ) => Effect.Effect<RightsSet, AccessRefused | NotFound | NodeTooOld | Unavailable>
  /** Revokes one key by its ID, or an account with all its keys. With `now`, the account also loses its locks. */
  readonly revoke: (
    account: string,
    key: string | null,
    now: boolean
  ) => Effect.Effect<void, NotFound | NodeTooOld | Unavailable>
  /** Reports whether authentication is enabled, and lists the unauthenticated clients of this node. */
  readonly authenticationStatus: Effect.Effect<AccessView>
  readonly accessLog: Effect.Effect<ActsView>
  /** Enables authentication: clients without a key get only the permissions of `anonymous`. */
  readonly closeAccess: Effect.Effect<void, AccessRefused | NodeTooOld | Unavailable>
  /** Disables authentication: clients without a key are treated as in a cluster without keys. */
  readonly openAccess: Effect.Effect<void, AccessRefused | NodeTooOld | Unavailable>
}>()("server/access/AccessAdmin") {
  static readonly layer = Layer.effect(AccessAdmin, Effect.suspend(() => make))
}

/** An access command without its common fields (`by`, `from` and `request`). */
type Change = {
  [Tag in AccessCommand["_tag"]]: Omit<Extract<AccessCommand, { _tag: Tag }>, "by" | "from" | "request">
}[
  AccessCommand["_tag"]
]

const keyBytes = 16

/**
 * The maximum clock skew between this node and the leader when issuing a key. With more skew, the key would expire too
 * early or too late, so it is reissued using the leader's clock.
 */
const clockSkewMillisMax = 60_000
const defaultPermissions = ["free:*", "operate"]

const noKeys = Effect.succeed<ReadonlyArray<ClusterKey>>([])

/**
 * Returns the cluster key fingerprint (pin) to embed in a new access key. Returns null if the nodes have CA-issued
 * certificates, which clients verify instead.
 */
const pinFor = (key: ClusterKey | undefined) => key === undefined || key.authority !== undefined ? null : key.pin

const make = Effect.gen(function*() {
  const node = yield* RaftNode
  const clusterKeys = yield* ClusterKeys
  const guard = yield* Guard
  const { issuers } = yield* TokenVerifier
  const keys = clusterKeys ?? noKeys

  // This node may lag behind the leader, and its next response should reflect the change.
  const change = Effect.fnUntraced(function*(command: Change) {
    const changes = yield* commit(node, command)
    if (node.freshness.staleness !== null) yield* Effect.ignore(node.syncAccess)
    yield* awaitAccess(() => node.access().changes >= changes)
  })
  const issueKey = yield* makeKeyIssuer(node, keys, (command) => withoutNotFound(change(command)))
  const revokeExpired = (account: string, id: string) =>
    audited(guard, "revoke", change({ _tag: "Revoke", account, key: id }), () => ({ account, id, expired: true })).pipe(
      // A concurrent request has revoked it.
      Effect.catchTag("NotFound", () => Effect.void)
    )

  return AccessAdmin.of({
    whoAmI: Effect.map(CurrentCaller, (caller) => whoAmI(node.access(), caller)),
    applyAccounts: makeApplyAccounts(node, issuers.map(({ name }) => name), (step) => withoutNotFound(change(step))),
    accounts: Effect.sync(() => ({ accounts: node.access().state.accounts.map(viewWith(guard.lastUseOf)) })),
    makeKey: (key) =>
      replacingExpiredKey(issueKey(key), {
        keys: Effect.map(orUnavailable(node.syncAccess), () => node.access().account(key.account)?.keys ?? []),
        revoke: (id) => revokeExpired(key.account, id)
      }),
    // Restricting `anonymous` while authentication is disabled would break programs without a key.
    setRights: ({ account, limits, may }) =>
      account === anonymous && !node.access().requiresAuthentication
        ? Effect.fail(new AccessRefused({ reason: "other-rights", detail: anonymousIsUnrestricted }))
        : Effect.map(
          change({ _tag: "SetRights", account, may, ...loggedLimits(limits) }),
          () => ({ account, may, ...limitsOf(node.access().account(account)) })
        ),
    authenticationStatus: Effect.zipWith(
      node.status,
      keys,
      ({ nodeId }, keys) =>
        authStatusView(nodeId, node.access().requiresAuthentication, guard.unauthenticatedCallers(), keys, issuers)
    ),
    accessLog: Effect.sync(() => ({ acts: node.access().state.acts.map(accessLogEntryView) })),
    closeAccess: withoutNotFound(
      enableAuthentication(node, clusterKeys !== null, (step) => commitAndApply(node, step))
    ),
    openAccess: Effect.suspend(() => checkDisabling(node.keyHolders())).pipe(
      Effect.andThen(withoutNotFound(change({ _tag: "Open" })))
    ),
    revoke: (account, key, now) =>
      Effect.catchTag(change({ _tag: "Revoke", account, key, ...(now && { now }) }), "AccessRefused", Effect.die)
  })
})

/** Commits a change, and returns the resulting number of access changes. */
const commit = Effect.fnUntraced(function*(node: RaftNode["Service"], command: Change) {
  const caller = yield* CurrentCaller
  const by = accountOf(node.access(), caller) || anonymous
  const reply = yield* orUnavailable(
    node.changeAccess((request) => ({ ...command, request, by, from: caller.from }) as AccessCommand)
  )
  if (reply._tag === "NodeTooOld") return yield* Effect.fail(nodeTooOld(reply))
  if (reply._tag === "AccessRefused") return yield* Effect.fail(toProblem(reply.reason, command))
  return reply.changes
})

/** Succeeds only after this node has applied the change itself. */
const commitAndApply = Effect.fnUntraced(function*(node: RaftNode["Service"], command: Change) {
  if (node.freshness.staleness !== null) return yield* nodeBehind()
  const changes = yield* commit(node, command)
  if (!(yield* awaitAccess(() => node.appliedAccessChanges() >= changes))) {
    return yield* unavailable["outcome-unknown"]()
  }
})

/** Returns a function that issues access keys, with expiry times based on the leader's clock. */
const makeKeyIssuer = Effect.fnUntraced(function*<E>(
  node: RaftNode["Service"],
  keys: Effect.Effect<ReadonlyArray<ClusterKey>>,
  change: (command: Change) => Effect.Effect<void, E>
) {
  const random = yield* SecureRandom.SecureRandom
  const clock = yield* Clock.Clock
  const issue = Effect.fnUntraced(function*(request: NewKey, now: number) {
    const key = makeKey(yield* random.randomBytes(keyBytes), pinFor((yield* keys)[0]))
    const command = makeKeyCommand(key, request, now)
    yield* change(command)
    const view = {
      account: request.account,
      id: idOf(command),
      key: format(key),
      endsAt: wallTime(command.endsAt ?? 0)
    }
    return { view, leaderNow: node.access().holderOf(command.hash)?.key.madeAt ?? now }
  })
  return Effect.fnUntraced(function*(request: NewKey) {
    const { account } = request
    const detail = node.access().account(account) === undefined ? confusableName(account) : null
    if (detail !== null) return yield* new AccessRefused({ reason: "other-rights", detail })
    const now = clock.currentTimeMillisUnsafe()
    const { leaderNow, view } = yield* issue(request, now)
    if (request.expiresInMs === undefined || Math.abs(leaderNow - now) <= clockSkewMillisMax) return view
    yield* change({ _tag: "Revoke", account, key: view.id })
    return (yield* issue(request, leaderNow)).view
  })
})

const whoAmI = (table: AccessTable, caller: Caller): WhoAmI => {
  const name = accountOf(table, caller) || null
  const key = caller.key === null ? undefined : table.holderOf(caller.key)?.key
  const account = table.account(name ?? anonymous)
  return {
    account: name,
    may: caller.isOperator ? ["admin"] : account?.may ?? defaultPermissions,
    id: key === undefined ? null : idOf(key),
    endsAt: wallTime(key?.endsAt ?? caller.token?.expiresAt ?? 0),
    ...name !== null && limitsOf(account),
    ...caller.token?.identity
  }
}

const makeKeyCommand = (
  key: AccessKey,
  { account, expiresInMs, limits, may }: NewKey,
  now: number
): Extract<Change, { _tag: "MakeKey" }> => ({
  _tag: "MakeKey",
  account,
  may: may ?? null,
  hash: hashOf(key),
  endsAt: expiresInMs === undefined ? null : now + expiresInMs,
  ...(key.pin !== null && { pin: key.pin }),
  ...loggedLimits(limits)
})

const loggedLimits = (limits: AccountLimits | undefined) => limits && { limits, showsLimits: true }

const limitsOf = (account: Account | undefined) => account?.limits && { limits: account.limits }

const authStatusView = (
  nodeId: string,
  closed: boolean,
  seen: UnauthenticatedCallers | null,
  keys: ReadonlyArray<ClusterKey>,
  issuers: ReadonlyArray<IssuerState>
): AccessView => ({
  closed,
  nodeId,
  since: wallTime(seen?.sinceMillis ?? 0),
  callers: (seen?.callers ?? []).map(({ from, lastMillis, may }) => ({ from, may, lastAt: wallTime(lastMillis) })),
  pins: keys.map(({ pin }) => pin),
  issuers: issuers.map(({ isFresh, name }) => ({ issuer: name, hasKeys: isFresh }))
})

const accessLogEntryView = (entry: AccessLogEntry): ActView => ({
  ...entry,
  at: wallTime(entry.at),
  does: actionOf(entry),
  keys: entry.keys.map((hash) => idOf({ hash }))
})

const viewWith =
  (lastUseOf: Guard["Service"]["lastUseOf"]) => ({ identities, keys, limits, may, name }: Account): AccountView => ({
    account: name,
    may,
    ...(limits && { limits }),
    ...(identities && { identities }),
    keys: keys.map((key) => ({
      id: idOf(key),
      madeAt: wallTime(key.madeAt),
      endsAt: wallTime(key.endsAt ?? 0),
      pin: key.pin ?? null,
      lastUsedAt: wallTime(lastUseOf(key.hash) ?? 0)
    }))
  })

const toProblem = (reason: AccessRejectionReason, command: Change): AccessRefused | NotFound => {
  const account = "account" in command ? command.account : anonymous
  if (reason === "no-such-account") return new NotFound({ detail: `There is no account ${account}.` })
  if (reason === "no-such-key") return new NotFound({ detail: `${account} has no key with this ID.` })
  return new AccessRefused({ reason, detail: details[reason](account) })
}

/** Removes `NotFound` from the error type of a command that cannot fail with that error. */
const withoutNotFound = <A, E, R>(effect: Effect.Effect<A, E | NotFound, R>) =>
  Effect.catchTag(effect as Effect.Effect<A, NotFound, R>, "NotFound", Effect.die) as Effect.Effect<
    A,
    Exclude<E, NotFound>,
    R
  >

const details: Record<Exclude<AccessRejectionReason, "no-such-account" | "no-such-key">, (account: string) => string> =
  {
    "no-rights": (account) =>
      account === anonymous
        ? "anonymous stands for all clients without a key, so it cannot have one."
        : `${account} is a new account: specify its permissions, for example --allow 'acquire:jobs/*'.`,
    "other-rights": (account) =>
      `${account} has different permissions. To change them: holdfast key set-permissions ${account} PERMISSION…`,
    "conflict": () => "The accounts were changed concurrently, so nothing was applied. Retry.",
    "known-key": () => "This key already exists.",
    "too-many-accounts": () => tooManyAccounts,
    "too-many-keys": (account) => `${account} has reached its limit of 8 keys. Revoke an unused one.`,
    "too-many-rights": () => "An account can have at most 64 permissions."
  }
