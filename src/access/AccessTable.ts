/**
 * The access state machine: accounts with their keys and permissions, and whether authentication is enabled.
 *
 * The access table shares the Raft log and snapshots with the lock table. Its timestamps come from log entries, never
 * from a clock. Key expiry is checked by the node that receives a request, not by this table.
 */
import type { AccessCommand, AccessRejectionReason, AccessReply } from "./AccessCommand.ts"
import {
  accessLogEntriesMax,
  type AccessLogEntry,
  type AccessState,
  type Account,
  type AccountLimits,
  accountsMax,
  anonymous,
  type DeclaredAccount,
  empty,
  type Identity,
  identityKey,
  idOf,
  type Key,
  keysMax,
  mappingOf,
  subjectLengthMax,
  subjectSeparators
} from "./AccessState.ts"
import { Permissions, permissionsMax } from "./Permissions.ts"

/** A key and its account. */
export interface Holder {
  readonly account: Account
  readonly key: Key
}

type Of<Tag extends AccessCommand["_tag"]> = Extract<AccessCommand, { readonly _tag: Tag }>

export class AccessTable {
  readonly #accounts = new Map<string, Account>()
  readonly #holders = new Map<string, Holder>()
  readonly #byIdentity = new Map<string, Account>()
  readonly #permissions = new WeakMap<Account, Permissions>()
  #accessLog: ReadonlyArray<AccessLogEntry>
  #requiresAuthentication: boolean
  #needsKey: boolean
  #changes: number

  /** The default state is that of a cluster without keys. */
  constructor(state: AccessState = empty) {
    this.#requiresAuthentication = state.isClosed
    this.#needsKey = state.needsKey
    this.#changes = state.changes
    this.#accessLog = state.acts
    for (const account of state.accounts) this.#put(account)
  }

  /** An immutable snapshot of the table. */
  get state(): AccessState {
    return {
      isClosed: this.#requiresAuthentication,
      needsKey: this.#needsKey,
      changes: this.#changes,
      accounts: [...this.#accounts.values()],
      acts: this.#accessLog
    }
  }

  get changes(): number {
    return this.#changes
  }

  /** Whether the table differs from that of a cluster without keys, and must therefore be persisted. */
  get needsPersisting(): boolean {
    return this.#changes > 0 || this.#requiresAuthentication
  }

  get requiresAuthentication(): boolean {
    return this.#requiresAuthentication
  }

  get needsKey(): boolean {
    return this.#needsKey
  }

  account(name: string): Account | undefined {
    return this.#accounts.get(name)
  }

  holderOf(hash: string): Holder | undefined {
    return this.#holders.get(hash)
  }

  /** Returns the account that an identity is mapped to: by its exact subject, or else by its longest prefix. */
  accountFor({ issuer, subject }: Identity): Account | undefined {
    let account = this.#byIdentity.get(identityKey({ issuer, subject }))
    for (let end = Math.min(subject.length, subjectLengthMax); account === undefined && end > 0; end--) {
      if (!subjectSeparators.includes(subject[end - 1]!)) continue
      account = this.#byIdentity.get(identityKey(mappingOf({ issuer, subjectPrefix: subject.slice(0, end) })))
    }
    return account
  }

  /** The access log entry that revoked a key, if the log still contains that entry. */
  revocationOf(hash: string): AccessLogEntry | undefined {
    return this.#accessLog.findLast(({ does, keys }) => does === "revoke" && keys.includes(hash))
  }

  permissionsOf(account: Account): Permissions {
    const known = this.#permissions.get(account)
    if (known !== undefined) return known
    const permissions = new Permissions(account.may)
    this.#permissions.set(account, permissions)
    return permissions
  }

  /** Applies one command. `wallMillis` is the leader's wall-clock time. */
  apply(command: AccessCommand, wallMillis: number): AccessReply {
    const rejection = this.#perform(command, wallMillis)
    if (rejection !== null) return { _tag: "AccessRefused", reason: rejection }
    this.#changes += 1
    return { _tag: "AccessChanged", changes: this.#changes }
  }

  /**
   * Applies the commands of one log entry. `revoked` lists the accounts that lost their last key or identity, or
   * must lose their locks.
   */
  applyAll(commands: ReadonlyArray<AccessCommand>, wallMillis: number) {
    const revoked: Array<{ readonly account: string; readonly by: string; readonly isNow: boolean }> = []
    const replies = commands.map((command) => {
      const unmapped = command._tag === "ApplyAccounts" ? this.#losingLastIdentity(command) : []
      const reply = this.apply(command, wallMillis)
      if (command._tag === "Revoke" && reply._tag === "AccessChanged") {
        const { account, by, now: isNow = false } = command
        const { identities, keys = [] } = this.#accounts.get(account) ?? {}
        if (isNow || (keys.length === 0 && identities === undefined)) revoked.push({ account, by, isNow })
      }
      if (command._tag === "ApplyAccounts" && reply._tag === "AccessChanged") {
        for (const account of [...command.remove, ...unmapped]) revoked.push({ account, by: command.by, isNow: false })
      }
      return { request: command.request, reply }
    })
    return { replies, revoked }
  }

  /** The accounts without keys from which the command removes all identities. */
  #losingLastIdentity({ put }: Extract<AccessCommand, { _tag: "ApplyAccounts" }>): ReadonlyArray<string> {
    return put.filter(({ account, identities = [] }) => {
      const current = this.#accounts.get(account)
      return identities.length === 0 && current?.identities !== undefined && current.keys.length === 0
    }).map(({ account }) => account)
  }

  /** A canonical string of the table's state. Two tables with the same digest behave identically. */
  digest(): string {
    return JSON.stringify(this.state, sortKeys)
  }

  #perform(command: AccessCommand, now: number): AccessRejectionReason | null {
    switch (command._tag) {
      case "MakeKey":
        return this.#makeKey(command, now)
      case "SetRights":
        return this.#setPermissions(command, now)
      case "Revoke":
        return this.#revoke(command, now)
      case "RequireKey":
        this.#needsKey = command.isRequired || this.#requiresAuthentication
        return null
      case "Close":
      case "Open":
        return this.#setAuthentication(command, now)
      case "ApplyAccounts":
        return this.#applyAccounts(command, now)
    }
  }

  #makeKey(command: Of<"MakeKey">, now: number): AccessRejectionReason | null {
    const { account: name, endsAt, hash, limits, may, pin } = command
    const found = this.#accounts.get(name)
    if (name === anonymous || (found === undefined && may === null)) return "no-rights"
    if (found !== undefined && may !== null && !sameElements(found.may, may)) return "other-rights"
    if (this.#holders.has(hash)) return "known-key"
    if (found === undefined && this.#accounts.size >= accountsMax) return "too-many-accounts"
    if (may !== null && may.length > permissionsMax) return "too-many-rights"
    const account = found ?? { name, madeAt: now, may: may ?? [], keys: [] }
    if (account.keys.length >= keysMax) return "too-many-keys"
    const key = { hash, madeAt: now, endsAt, ...(pin !== undefined && { pin }) }
    this.#put(withLimits({ ...account, keys: [...account.keys, key] }, limits))
    this.#record(command, now, {
      does: "make-key",
      account: name,
      may: account.may,
      keys: [hash],
      ...limitsForLog(command)
    })
    return null
  }

  #setPermissions(command: Of<"SetRights">, now: number): AccessRejectionReason | null {
    const { account: name, limits, may } = command
    const account = this.#accounts.get(name) ?? (name === anonymous ? { name, madeAt: now, keys: [] } : undefined)
    if (account === undefined) return "no-such-account"
    if (may.length > permissionsMax) return "too-many-rights"
    this.#put(withLimits({ ...account, may }, limits))
    this.#record(command, now, { does: "set-rights", account: name, may, keys: [], ...limitsForLog(command) })
    return null
  }

  #applyAccounts(command: Of<"ApplyAccounts">, now: number): AccessRejectionReason | null {
    if (command.ifChanges !== this.#changes) return "conflict"
    for (const account of command.remove) this.#revoke({ ...command, _tag: "Revoke", account, key: null }, now)
    for (const declared of command.put) this.#declare(command, declared, now)
    return null
  }

  #declare(command: AccessCommand, declared: DeclaredAccount, now: number): void {
    const { account: name, identities, limits, may } = declared
    const before = this.#accounts.get(name)
    const { keys = [], madeAt = now } = before ?? {}
    this.#put({ name, madeAt, may, keys, ...(limits && { limits }), ...(identities && { identities }) })
    const cleared = Object.fromEntries(Object.keys(before?.limits ?? {}).map((limit) => [limit, 0]))
    this.#record(command, now, {
      does: "set-rights",
      account: name,
      may,
      keys: [],
      ...((limits ?? before?.limits) && { limits: { ...cleared, ...limits } }),
      ...((identities ?? before?.identities) && { identities: identities ?? [] })
    })
  }

  #revoke(command: Of<"Revoke">, now: number): AccessRejectionReason | null {
    const { account: name, key } = command
    const account = this.#accounts.get(name)
    if (account === undefined) return "no-such-account"
    const revokedKeys = account.keys.filter((one) => key === null || idOf(one) === key)
    if (key !== null && revokedKeys.length === 0) return "no-such-key"
    if (key === null) this.#drop(account)
    else this.#put({ ...account, keys: account.keys.filter((one) => !revokedKeys.includes(one)) })
    this.#record(command, now, { does: "revoke", account: name, may: null, keys: revokedKeys.map(({ hash }) => hash) })
    return null
  }

  // The permissions of `anonymous` are reset whenever authentication is enabled or disabled.
  #setAuthentication(command: Of<"Close" | "Open">, now: number): null {
    this.#drop(this.#accounts.get(anonymous))
    this.#requiresAuthentication = command._tag === "Close"
    this.#needsKey = this.#requiresAuthentication
    this.#record(command, now, {
      does: this.#requiresAuthentication ? "close" : "open",
      account: null,
      may: null,
      keys: []
    })
    return null
  }

  #put(account: Account): void {
    this.#drop(this.#accounts.get(account.name), true)
    this.#accounts.set(account.name, account)
    for (const key of account.keys) this.#holders.set(key.hash, { account, key })
    for (const identity of account.identities ?? []) this.#byIdentity.set(identityKey(identity), account)
  }

  #drop(account: Account | undefined, isReplaced = false): void {
    for (const { hash } of account?.keys ?? []) this.#holders.delete(hash)
    for (const identity of account?.identities ?? []) {
      // The same command may already have moved the identity to another account.
      if (this.#byIdentity.get(identityKey(identity)) === account) this.#byIdentity.delete(identityKey(identity))
    }
    if (account !== undefined && !isReplaced) this.#accounts.delete(account.name)
  }

  #record({ by, from }: AccessCommand, at: number, done: Omit<AccessLogEntry, "at" | "by" | "from">): void {
    this.#accessLog = [...this.#accessLog.slice(1 - accessLogEntriesMax), { at, by, from, ...done }]
  }
}

const limitsForLog = ({ limits, showsLimits }: Of<"MakeKey" | "SetRights">): Pick<AccessLogEntry, "limits"> =>
  limits === undefined || showsLimits !== true ? {} : { limits }

const withLimits = ({ limits: before, ...account }: Account, changed: AccountLimits = {}): Account => {
  const entries = Object.entries({ ...before, ...changed }).filter(([, max]) => max > 0)
  return entries.length === 0 ? account : { ...account, limits: Object.fromEntries(entries) }
}

/** A JSON replacer that sorts keys, because a record restored from a snapshot may have a different field order. */
const sortKeys = (_: string, value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([left], [right]) => left < right ? -1 : 1))
    : value

const sameElements = (left: ReadonlyArray<string>, right: ReadonlyArray<string>): boolean =>
  left.length === right.length && left.every((one) => right.includes(one))
