/**
 * Lists the access that a restored cluster would allow, and the part of it that the current cluster denies.
 */
import { type Account, anonymous, type Identity, idOf } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import { Permissions } from "../../access/Permissions.ts"

/** Lists every way to use a cluster with this table. */
export const allAccess = (table: AccessTable, now: number): ReadonlyArray<string> => [
  ...table.requiresAuthentication ? [] : [unauthenticated],
  ...revocableAccess(table, now)
]

/** Lists the access that ends if the accounts are removed. */
export const revocableAccess = (table: AccessTable, now: number): ReadonlyArray<string> =>
  table.state.accounts.flatMap((account) => [
    ...account.name === anonymous ? account.may.map((permission) => permissionLine(permission, account)) : [],
    ...validKeys(account, now).map((key) => `key ${idOf(key)} of ${describe(account)}`),
    ...(account.identities ?? []).map((identity) => identityLine(identity, account))
  ])

/** Lists what `restored` allows and `current` denies. */
export const widerAccess = (restored: AccessTable, current: AccessTable, now: number): ReadonlyArray<string> => [
  ...current.requiresAuthentication && !restored.requiresAuthentication ? [unauthenticated] : [],
  ...restored.state.accounts.flatMap((account) => {
    const revoked = validKeys(account, now).filter(({ hash }) => current.holderOf(hash) === undefined)
    const existing = current.account(account.name)
    // The permissions of a removed account appear with its keys and identities.
    const isCompared = account.name === anonymous ? current.requiresAuthentication : existing !== undefined
    return [
      ...revoked.map((key) => `key ${idOf(key)} of ${describe(account)}`),
      ...isCompared ? extraPermissions(account, existing).map((permission) => permissionLine(permission, account)) : []
    ]
  }),
  ...new Set(remappedIdentities(restored, current))
]

/** Checks the mappings of both tables, because a newer, more specific mapping can restrict part of an older prefix. */
const remappedIdentities = (restored: AccessTable, current: AccessTable): ReadonlyArray<string> =>
  [...restored.state.accounts, ...current.state.accounts].flatMap(({ identities = [] }) => identities)
    .flatMap((identity) => {
      const [account, existing] = [restored.accountFor(identity), current.accountFor(identity)]
      if (account === undefined || account.name === existing?.name) return []
      return extraPermissions(account, existing).length > 0 ? [identityLine(identity, account)] : []
    })

const extraPermissions = (account: Account, existing: Account | undefined): ReadonlyArray<string> => {
  const permissions = new Permissions(existing?.may ?? [])
  return account.may.filter((permission) => !permissions.implies(permission))
}

const validKeys = ({ keys }: Account, now: number) => keys.filter(({ endsAt }) => endsAt === null || endsAt > now)

const unauthenticated = "clients without a key, because authentication is disabled"

const describe = ({ may, name }: Account): string => `account ${name} (${may.join(", ")})`

const permissionLine = (permission: string, { name }: Account): string => `permission ${permission} of account ${name}`

const identityLine = ({ issuer, subject }: Identity, account: Account): string =>
  `identity ${issuer} ${subject} of ${describe(account)}`
