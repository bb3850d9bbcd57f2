/**
 * What the log says of accounts, written down a second time: their rights, keys and limits, and whether the cluster is
 * closed, after each change. With it the oracle knows who is revoked, and `Rightful` who may have a lock.
 */
import type { AccessCommand, AccessReply } from "../../../src/access/AccessCommand.ts"
import type { Limits, Revoked } from "../../../src/spec/Vocabulary.ts"

interface Account {
  readonly may: ReadonlyArray<string>
  readonly keys: ReadonlyArray<string>
  readonly limits: Limits
}

interface Page {
  readonly isClosed: boolean
  readonly accounts: ReadonlyMap<string, Account>
}

type Answered = ReadonlyArray<{ readonly reply: AccessReply }>

/** A whole name, or a beginning with `*`. In these runs every account has one of few rights. */
const covers = (right: string, kinds: ReadonlyArray<string>, lock: string): boolean => {
  const [kind = "", name = ""] = right.split(":")
  if (kind === "admin") return true
  return kinds.includes(kind) && (name === lock || (name.endsWith("*") && lock.startsWith(name.slice(0, -1))))
}

export class AccountBook {
  /** The state after so many changes. */
  readonly #pages: Array<Page> = [{ isClosed: false, accounts: new Map() }]

  get changes(): number {
    return this.#pages.length - 1
  }

  get #latest(): Page {
    return this.#pages.at(-1)!
  }

  readonly limitsOf = (name: string): Limits => this.#latest.accounts.get(name)?.limits ?? {}

  /** The cluster is founded by nodes with a cluster key. */
  founded(): void {
    this.#pages[0] = { isClosed: true, accounts: new Map() }
  }

  /** Returns who is revoked by these commands of one entry. */
  apply(commands: ReadonlyArray<AccessCommand>, answered: Answered): ReadonlyArray<Revoked> {
    return commands.flatMap((command, at) => {
      if (answered[at]?.reply._tag !== "AccessChanged") return []
      this.#pages.push(after(this.#latest, command))
      if (command._tag !== "Revoke") return []
      const { account, by, now: isNow = false } = command
      const isKeyless = (this.#latest.accounts.get(account)?.keys.length ?? 0) === 0
      return isNow || isKeyless ? [{ account, by, isNow }] : []
    })
  }

  /**
   * Whether the holder of this key may acquire the lock after one of these changes, or after each of them. Null stands
   * for a caller without a key.
   */
  some(key: string | null, lock: string, from: number, to = this.changes): boolean {
    return this.#pages.slice(from, to + 1).some((page) => mayAcquire(page, key, lock))
  }

  each(key: string | null, lock: string, from: number, to = this.changes): boolean {
    return this.#pages.slice(from, to + 1).every((page) => mayAcquire(page, key, lock))
  }

  accountOf(key: string | null, at: number): string | null {
    return key === null ? null : holderIn(this.#pages[at]!, key)?.[0] ?? null
  }
}

const holderIn = ({ accounts }: Page, key: string) => [...accounts].find(([, { keys }]) => keys.includes(key))

const mayAcquire = (page: Page, key: string | null, lock: string): boolean => {
  const given = page.accounts.get("anonymous")
  if (key === null && !page.isClosed && given === undefined) return true
  const account = key === null ? given : holderIn(page, key)?.[1]
  return account?.may.some((right) => covers(right, ["acquire", "free"], lock)) === true
}

const after = (page: Page, command: AccessCommand): Page => {
  const accounts = new Map(page.accounts)
  if (command._tag === "Close" || command._tag === "Open") {
    accounts.delete("anonymous")
    return { isClosed: command._tag === "Close", accounts }
  }
  if (command._tag === "RequireKey") return page
  const { account: name } = command
  const known = accounts.get(name) ?? { may: [], keys: [], limits: {} }
  if (command._tag === "Revoke") {
    const keys = command.key === null ? [] : known.keys.filter((key) => !key.startsWith(command.key!))
    if (command.key === null) accounts.delete(name)
    else accounts.set(name, { ...known, keys })
    return { ...page, accounts }
  }
  const keys = command._tag === "MakeKey" ? [...known.keys, command.hash] : known.keys
  const limits = limited(known.limits, command.limits)
  accounts.set(name, { may: command.may ?? known.may, keys, limits })
  return { ...page, accounts }
}

/** 0 lifts a limit. */
const limited = (known: Limits, news: Limits = {}): Limits =>
  Object.fromEntries(Object.entries({ ...known, ...news }).filter(([, max]) => max !== 0))
