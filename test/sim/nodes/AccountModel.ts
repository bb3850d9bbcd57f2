/**
 * An independent model of the access table: the permissions, keys and limits of each account, and whether
 * authentication is enabled, after each change in the log. `Oracle` uses it to find revoked accounts, and
 * `AuthorizationOracle` to decide who may acquire a lock.
 */
import type { AccessCommand, AccessReply } from "../../../src/access/AccessCommand.ts"
import type { Limits, Revoked } from "../../../src/spec/Commands.ts"

interface Account {
  readonly may: ReadonlyArray<string>
  readonly keys: ReadonlyArray<string>
  readonly limits: Limits
}

interface AccessState {
  readonly isClosed: boolean
  readonly accounts: ReadonlyMap<string, Account>
}

type Replies = ReadonlyArray<{ readonly reply: AccessReply }>

/** Matches an exact name, or a prefix followed by `*`. The simulated accounts use only a few permissions. */
const covers = (permission: string, kinds: ReadonlyArray<string>, lock: string): boolean => {
  const [kind = "", name = ""] = permission.split(":")
  if (kind === "admin") return true
  return kinds.includes(kind) && (name === lock || (name.endsWith("*") && lock.startsWith(name.slice(0, -1))))
}

export class AccountModel {
  /** The state after each number of changes. */
  readonly #states: Array<AccessState> = [{ isClosed: false, accounts: new Map() }]

  get changes(): number {
    return this.#states.length - 1
  }

  get #latest(): AccessState {
    return this.#states.at(-1)!
  }

  readonly limitsOf = (name: string): Limits => this.#latest.accounts.get(name)?.limits ?? {}

  /** Records that the cluster was bootstrapped with a cluster key. */
  bootstrapped(): void {
    this.#states[0] = { isClosed: true, accounts: new Map() }
  }

  /** Applies the commands of one entry, and returns the accounts that they revoke. */
  apply(commands: ReadonlyArray<AccessCommand>, replies: Replies): ReadonlyArray<Revoked> {
    return commands.flatMap((command, at) => {
      if (replies[at]?.reply._tag !== "AccessChanged") return []
      this.#states.push(after(this.#latest, command))
      if (command._tag !== "Revoke") return []
      const { account, by, now: isNow = false } = command
      const isKeyless = (this.#latest.accounts.get(account)?.keys.length ?? 0) === 0
      return isNow || isKeyless ? [{ account, by, isNow }] : []
    })
  }

  /**
   * Whether the key permits acquiring the lock after at least one of the access changes in the range (`each` requires
   * all of them). A null key is an unauthenticated client.
   */
  some(key: string | null, lock: string, from: number, to = this.changes): boolean {
    return this.#states.slice(from, to + 1).some((state) => mayAcquire(state, key, lock))
  }

  each(key: string | null, lock: string, from: number, to = this.changes): boolean {
    return this.#states.slice(from, to + 1).every((state) => mayAcquire(state, key, lock))
  }

  accountOf(key: string | null, at: number): string | null {
    return key === null ? null : holderIn(this.#states[at]!, key)?.[0] ?? null
  }
}

const holderIn = ({ accounts }: AccessState, key: string) => [...accounts].find(([, { keys }]) => keys.includes(key))

const mayAcquire = (state: AccessState, key: string | null, lock: string): boolean => {
  const given = state.accounts.get("anonymous")
  if (key === null && !state.isClosed && given === undefined) return true
  const account = key === null ? given : holderIn(state, key)?.[1]
  return account?.may.some((permission) => covers(permission, ["acquire", "free"], lock)) === true
}

const after = (state: AccessState, command: AccessCommand): AccessState => {
  const accounts = new Map(state.accounts)
  if (command._tag === "Close" || command._tag === "Open") {
    accounts.delete("anonymous")
    return { isClosed: command._tag === "Close", accounts }
  }
  if (command._tag === "RequireKey") return state
  if (command._tag === "ApplyAccounts") throw new Error("the simulator generates no ApplyAccounts command")
  const { account: name } = command
  const known = accounts.get(name) ?? { may: [], keys: [], limits: {} }
  if (command._tag === "Revoke") {
    const keys = command.key === null ? [] : known.keys.filter((key) => !key.startsWith(command.key!))
    if (command.key === null) accounts.delete(name)
    else accounts.set(name, { ...known, keys })
    return { ...state, accounts }
  }
  const keys = command._tag === "MakeKey" ? [...known.keys, command.hash] : known.keys
  const limits = limited(known.limits, command.limits)
  accounts.set(name, { may: command.may ?? known.may, keys, limits })
  return { ...state, accounts }
}

/** Merges limit changes into an account's limits. A value of 0 removes a limit. */
const limited = (known: Limits, changes: Limits = {}): Limits =>
  Object.fromEntries(Object.entries({ ...known, ...changes }).filter(([, max]) => max !== 0))
