/**
 * Applies a declaration of accounts. The node compares the declaration with the current accounts, and proposes the
 * differences as one command. That command fails if another change is applied first. If there are no differences,
 * nothing is written.
 */
import { Effect } from "effect"
import { accountsMax, anonymous, type DeclaredAccount, mappingOf } from "../../access/AccessState.ts"
import { AccessTable } from "../../access/AccessTable.ts"
import { type AccountPlan, conflictsIn, planFor } from "../../access/AccountPlan.ts"
import type { AccountsApplied, ApplyAccounts } from "../../api/AccessEndpoints.ts"
import { AccessRefused, NoLeader, type Unreadable } from "../../api/Problems.ts"
import type { RaftNode } from "../../node/RaftNode.ts"
import { catchUpWithLeader } from "./AccessTableCatchUp.ts"
import { accountOf, type Caller, CurrentCaller } from "./Caller.ts"
import { anonymousIsUnrestricted, confusableName, tooManyAccounts } from "./DenialMessages.ts"

interface Step {
  readonly _tag: "ApplyAccounts"
  readonly put: ReadonlyArray<DeclaredAccount>
  readonly remove: ReadonlyArray<string>
  readonly ifChanges: number
}

const retriesMax = 3

/**
 * Creates the function that applies a declaration of accounts. The `change` callback must run one command and wait
 * until this node has applied it. `issuers` lists the token issuers that this node trusts.
 */
export const makeApplyAccounts = <E>(
  node: Pick<RaftNode["Service"], "access" | "syncAccess">,
  issuers: ReadonlyArray<string>,
  change: (step: Step) => Effect.Effect<void, E>
): (request: ApplyAccounts) => Effect.Effect<AccountsApplied, E | AccessRefused | Unreadable> =>
  Effect.fnUntraced(
    function*({ accounts: requested, dryRun = false, prune = false }: ApplyAccounts) {
      const accounts = requested.map(({ identities = [], ...rest }) => ({
        ...rest,
        identities: identities.map(mappingOf)
      }))
      const table = yield* currentTable(node)
      const caller = yield* CurrentCaller
      const plan = planFor(table.state.accounts, accounts, prune)
      const obstacle = obstacleTo(plan, accounts, table) ?? lockoutBy(plan, caller, table)
      if (obstacle !== undefined) {
        return yield* new AccessRefused({ reason: "invalid-accounts", detail: `${obstacle} Nothing was changed.` })
      }
      const { changes, unlisted } = plan
      if (!dryRun && changes.length > 0) yield* change(stepFor(plan, table))
      const named = new Set(accounts.flatMap(({ identities }) => identities.map(({ issuer }) => issuer)))
      const unknownIssuers = [...named].filter((issuer) => !issuers.includes(issuer))
      return { dryRun, changes, unlisted: unlisted.map(({ name }) => name), unknownIssuers }
    },
    Effect.retry({ times: retriesMax, while: (error) => error instanceof AccessRefused && error.reason === "conflict" })
  )

const stepFor = ({ changes }: AccountPlan, table: AccessTable): Step => ({
  _tag: "ApplyAccounts",
  put: changes.flatMap(({ after }) => after ?? []),
  remove: changes.flatMap(({ account, after }) => after === null ? [account] : []),
  ifChanges: table.changes
})

/**
 * Returns the access table after catching up with the leader. A stale table could wrongly show that there is nothing to
 * change.
 */
const currentTable = Effect.fnUntraced(function*(node: Pick<RaftNode["Service"], "access" | "syncAccess">) {
  if (yield* catchUpWithLeader(node)) return node.access()
  return yield* new NoLeader({ detail: "This node is still behind its cluster." })
})

const obstacleTo = (
  { changes, unlisted }: AccountPlan,
  declared: ReadonlyArray<DeclaredAccount>,
  table: AccessTable
): string | undefined => {
  const [conflict] = conflictsIn(declared, unlisted)
  if (conflict !== undefined) return `Account ${conflict.account}: ${conflict.message}.`
  if (declared.length + unlisted.length > accountsMax) return tooManyAccounts
  if (!table.requiresAuthentication && declared.some(({ account }) => account === anonymous)) {
    return `${anonymousIsUnrestricted}.`
  }
  return changes.flatMap(({ account, before }) => before === null ? confusableName(account) ?? [] : [])[0]
}

/**
 * Returns an error message if the plan would remove the caller's own admin access, which would leave the caller unable
 * to undo the change. A caller that uses the cluster key has no account to lose, and may apply any plan.
 */
const lockoutBy = (plan: AccountPlan, caller: Caller, table: AccessTable): string | undefined => {
  const own = caller.isOperator ? undefined : table.account(accountOf(table, caller) ?? "")?.name
  if (own === undefined) return undefined
  // A more specific mapping in another account can take over the caller's identity, so the plan is applied to a copy.
  const after = new AccessTable(table.state)
  after.apply({ ...stepFor(plan, table), request: "", by: own, from: "" }, 0)
  const identity = caller.token?.identity
  const account = identity === undefined ? after.account(own) : after.accountFor(identity)
  return account?.name === own && account.may.includes("admin")
    ? undefined
    : `This would remove your own admin access, as the account ${own}. List the account in the file with ` +
      `admin${identity === undefined ? "" : " and your identity"}, or unset HOLDFAST_KEY and HOLDFAST_KEY_FILE and ` +
      "use the cluster key."
}
