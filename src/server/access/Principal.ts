/**
 * Resolves a caller's credentials to a principal, which determines its permissions.
 *
 * | credentials | principal | permissions |
 * | --- | --- | --- |
 * | the cluster key | `Operator` | all |
 * | a valid access key | `Account` | those of its account |
 * | a valid identity token that is mapped to an account | `Account` | those of that account |
 * | an expired, revoked or unknown key or token, or one sent in plaintext | `InvalidKey` | none |
 * | none, with authentication disabled, on loopback or with `insecure` | `Guest` | all except access administration |
 * | none, otherwise | `Anonymous` | those of the account `anonymous`, if it exists |
 */
import { type Account, anonymous } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import { Permissions } from "../../access/Permissions.ts"
import { type Caller, tokenOf } from "./Caller.ts"
import * as DenialMessages from "./DenialMessages.ts"

export type Principal =
  | { readonly _tag: "Operator" }
  | { readonly _tag: "Guest" }
  | { readonly _tag: "Account"; readonly account: Account }
  | { readonly _tag: "Anonymous"; readonly account: Account | undefined }
  | { readonly _tag: "InvalidKey"; readonly detail: string; readonly isKnown?: true }

interface AccessContext {
  readonly table: AccessTable
  /** Whether callers without a key are admitted. */
  readonly isOpen: boolean
  /** This node's clock, which decides whether a key or token has expired. */
  readonly now: () => number
}

export const principalOf = (
  caller: Caller,
  { isOpen, now, table }: AccessContext
): Principal => {
  const { isOperator, isPrivate, key } = caller
  if (isOperator) return operator
  if (key === null) {
    const token = tokenOf(caller)
    if (token !== undefined) {
      const resolved = isPrivate ? token.resolve(table, now()) : DenialMessages.tokenInPlaintext
      return typeof resolved === "string" ? invalidKey(resolved) : { _tag: "Account", account: resolved }
    }
    const account = table.account(anonymous)
    return isOpen && account === undefined ? guest : { _tag: "Anonymous", account }
  }
  if (!isPrivate) return invalidKey(DenialMessages.sentInPlaintext)
  const holder = table.holderOf(key)
  if (holder === undefined) {
    const revocation = table.revocationOf(key)
    return revocation === undefined
      ? invalidKey(DenialMessages.unknownKey)
      : formerKey(DenialMessages.revoked(revocation))
  }
  const { account, key: { endsAt } } = holder
  return endsAt !== null && endsAt <= now()
    ? formerKey(DenialMessages.expired(account.name, endsAt))
    : { _tag: "Account", account }
}

const operator: Principal = { _tag: "Operator" }
const guest: Principal = { _tag: "Guest" }
const invalidKey = (detail: string): Principal => ({ _tag: "InvalidKey", detail })
const formerKey = (detail: string): Principal => ({ _tag: "InvalidKey", detail, isKnown: true })

/** Returns the principal's lock permissions, or null if the principal is unrestricted. */
export const permissionsOf = (principal: Principal, table: AccessTable): Permissions | null => {
  if (principal._tag === "Operator" || principal._tag === "Guest") return null
  const account = principal._tag === "InvalidKey" ? undefined : principal.account
  const permissions = account === undefined ? none : table.permissionsOf(account)
  return permissions.allowsAll("free", "") ? null : permissions
}

const none = new Permissions([])
