/**
 * Compares declared accounts with the existing ones. The result lists only the differences, so applying the same
 * declaration twice changes nothing.
 */
import { type Account, anonymous, type DeclaredAccount, type Identity, identityKey } from "./AccessState.ts"

export interface AccountChange {
  readonly account: string
  /** The account before the change; null if the change creates the account. */
  readonly before: DeclaredAccount | null
  /** The account after the change; null if the change removes the account. */
  readonly after: DeclaredAccount | null
  /** The number of access keys that are revoked with a removed account. */
  readonly revokedKeys: number
}

export interface AccountPlan {
  readonly changes: ReadonlyArray<AccountChange>
  /** The existing accounts that are not declared and are kept. */
  readonly unlisted: ReadonlyArray<Account>
}

/**
 * Computes the changes that make the existing accounts match the declared accounts. If `prune` is set, undeclared
 * accounts are removed.
 */
export const planFor = (
  existing: ReadonlyArray<Account>,
  declared: ReadonlyArray<DeclaredAccount>,
  prune: boolean
): AccountPlan => {
  const others = new Map(existing.map((account) => [account.name, account]))
  const changes: Array<AccountChange> = []
  for (const after of declared.map(normalized)) {
    const found = others.get(after.account)
    const before = found === undefined ? null : declarationOf(found)
    others.delete(after.account)
    if (before === null || contentOf(before) !== contentOf(after)) {
      changes.push({ account: after.account, before, after, revokedKeys: 0 })
    }
  }
  if (!prune) return { changes, unlisted: [...others.values()] }
  for (const [account, found] of others) {
    changes.push({ account, before: declarationOf(found), after: null, revokedKeys: found.keys.length })
  }
  return { changes, unlisted: [] }
}

const declarationOf = ({ identities = [], limits = {}, may, name }: Account): DeclaredAccount =>
  normalized({ account: name, may, limits, identities })

/** Normalizes a declared account by removing duplicate permissions, limits of 0 and empty fields. */
const normalized = ({ account, identities = [], limits = {}, may }: DeclaredAccount): DeclaredAccount => {
  const set = Object.entries(limits).filter(([, max]) => max > 0)
  return {
    account,
    may: [...new Set(may)],
    ...set.length > 0 && { limits: Object.fromEntries(set) },
    ...identities.length > 0 && { identities }
  }
}

/** Returns a canonical string for comparing declared accounts, regardless of the order of their lists. */
const contentOf = ({ identities = [], limits = {}, may }: DeclaredAccount): string =>
  JSON.stringify([
    may.toSorted(),
    Object.entries(limits).map(String).toSorted(),
    identities.map(identityKey).toSorted()
  ])

/** A contradiction in a declaration. */
export interface Conflict {
  readonly account: string
  /** The index of the offending identity, if the conflict concerns one. */
  readonly identity?: number
  readonly message: string
}

/** Finds conflicts in a declaration: duplicate accounts, and identities that would not map to exactly one account. */
export const conflictsIn = (
  declared: ReadonlyArray<DeclaredAccount>,
  unlisted: ReadonlyArray<Account> = []
): ReadonlyArray<Conflict> => {
  const conflicts: Array<Conflict> = []
  const names = new Set<string>()
  const owners = new Map(
    unlisted.flatMap(({ identities = [], name }) => identities.map((one) => [identityKey(one), name]))
  )
  for (const { account, identities = [] } of declared) {
    if (names.has(account)) conflicts.push({ account, message: `${account} is declared twice` })
    names.add(account)
    for (const [at, identity] of identities.entries()) {
      const owner = owners.get(identityKey(identity))
      const message = account === anonymous ? anonymousHasNoIdentity : owner && alreadyMapped(identity, owner)
      if (message) conflicts.push({ account, identity: at, message })
      else owners.set(identityKey(identity), account)
    }
  }
  return conflicts
}

const anonymousHasNoIdentity = "anonymous stands for all clients without credentials, so it cannot have an identity"

const alreadyMapped = ({ issuer, subject }: Identity, owner: string): string =>
  `the subject ${JSON.stringify(subject)} of ${issuer} is already mapped to the account ${owner}`
