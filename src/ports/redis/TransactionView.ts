/**
 * The view of the locks for one execution of a command. It records reads and buffers writes, so the command has no
 * effect until it is committed, and can be retried after a conflict.
 *
 * A lock whose state is unknown appears free. The caller then reads that lock and executes the command again.
 */
import { Buffer, isUtf8 } from "node:buffer"
import { CpuBudget } from "./CpuBudget.ts"
import { overLimit, Rejection, unsupported } from "./Errors.ts"

export interface Held {
  readonly _tag: "Held"
  /** The current grant. Null during a lock-delay, when the lock has no holder but cannot be acquired. */
  readonly grant: Grant | null
  readonly value: string
  /** The remaining TTL, or null if the lock never expires. */
  readonly ttlMs: number | null
}

/** The token of a grant that an earlier command of the same batch will create. */
export const pendingToken = 0

export interface Grant {
  readonly token: number
  /** The holder's session hash. For a Redis client, it is unique to the grant, and changes whenever the value does. */
  readonly session: string
  /** The expiry time on the replicated clock, or undefined if the leader does not report it. */
  readonly deadline: number | undefined
  readonly label: string
  /** Whether the calling client may extend, update or release this grant. */
  readonly isOwn: boolean
}

/** A lock's known state. `Unavailable` means only that an acquire failed. `lastToken` is the previous grant's token. */
export type KeyState = Held | { readonly _tag: "Free"; readonly lastToken: number } | { readonly _tag: "Unavailable" }

export type KeyStates = ReadonlyMap<string, KeyState>

export interface Take {
  readonly _tag: "Take"
  readonly name: string
  readonly value: string
  readonly ttlMs: number | null
}

export interface Update {
  readonly _tag: "Update"
  readonly name: string
  readonly grant: Grant
  /** The new value and TTL. An undefined field is left unchanged. */
  readonly value: string | undefined
  readonly ttlMs: number | null | undefined
}

export interface Release {
  readonly _tag: "Release"
  readonly name: string
  readonly grant: Grant
  /** Whether the command deleted the key without reading its value, and so may release another client's lock. */
  readonly isUnconditional: boolean
}

export type Change = Take | Update | Release

/** A lock state that the command has read. The changes are committed only if all such conditions still hold. */
export interface Condition {
  readonly name: string
  readonly grant: Grant | null
  /** Whether the key exists. When `grant` is null, this distinguishes a lock-delay from a free lock. */
  readonly exists: boolean
  readonly includesDeadline: boolean
}

export interface Plan {
  readonly conditions: ReadonlyArray<Condition>
  readonly changes: ReadonlyArray<Change>
}

/** The reads and writes that a command has performed on one lock. */
interface Access {
  hasReadValue: boolean
  hasReadTtl: boolean
  wasDeleted: boolean
  /** The buffered write, or null if the key was deleted. An undefined TTL keeps the current deadline. */
  write?: { readonly value: string; readonly ttlMs: number | null | undefined } | null
}

export const locksMax = 100

export const tooManyLocks = overLimit(`${locksMax} locks in one command, script or transaction`)

export class TransactionView {
  readonly budget = new CpuBudget()
  /** Whether the command needs more lock state than the result of an acquire reveals, so the lock must be read. */
  needsRead = false
  /** Whether the command has read the fencing token of a grant that is not committed yet. */
  needsTokens = false
  readonly #known: KeyStates
  readonly #tokens: ReadonlyMap<string, number>
  readonly #accesses = new Map<string, Access>()
  readonly #scripts: Array<{ readonly database: number; readonly keys: ReadonlyArray<string> }> = []

  /** `tokens` holds the new fencing tokens when a command is re-executed after its commit. */
  constructor(known: KeyStates, tokens: ReadonlyMap<string, number> = new Map()) {
    this.#known = known
    this.#tokens = tokens
  }

  /** The names of the locks that the command has accessed. */
  get names(): ReadonlyArray<string> {
    return [...this.#accesses.keys()]
  }

  /** The accessed locks, and those that the command's scripts declare and may access in another state. */
  get likelyNames(): ReadonlyArray<string> {
    const names = new Set(this.#accesses.keys())
    let scanned = 0
    for (const { database, keys } of this.#scripts) {
      for (const key of keys) {
        if (names.size === locksMax || scanned++ === locksMax) return [...names]
        names.add(databasePrefix(database) + Buffer.from(key.replace(tokenMarker, ""), "latin1").toString())
      }
    }
    return [...names]
  }

  /** Records that the command starts a script with these `KEYS`. */
  beginScript(database: number, keys: ReadonlyArray<string>): void {
    this.#scripts.push({ database, keys })
  }

  /** Whether the state of every lock that the command accessed was known, and not guessed. */
  get isComplete(): boolean {
    return !this.needsRead && this.names.every((name) => this.#known.has(name))
  }

  has(name: string): boolean {
    const { write } = this.#access(name)
    return write === undefined ? (this.#known.get(name)?._tag ?? "Free") !== "Free" : write !== null
  }

  value(name: string): string | null {
    const access = this.#access(name)
    access.hasReadValue = true
    return access.write === undefined ? this.#held(name)?.value ?? null : access.write?.value ?? null
  }

  /** Returns a lock's TTL in milliseconds: Infinity if the lock never expires, or null if the lock is free. */
  ttl(name: string): number | null {
    if (!this.has(name)) return null
    const access = this.#access(name)
    if (access.write?.ttlMs !== undefined) return access.write.ttlMs ?? Infinity
    access.hasReadTtl = true
    return this.#held(name)?.ttlMs ?? Infinity
  }

  token(name: string): number | null {
    if (!this.has(name)) return null
    const held = this.#held(name)
    if (held !== undefined && held.grant?.token !== pendingToken) return held.grant?.token ?? null
    // A script's writes may depend on the token, so a script waits until the earlier command is committed.
    if (held !== undefined && this.#scripts.length > 0) this.needsRead = true
    this.needsTokens = true
    return this.#tokens.get(name) ?? 0
  }

  /** Returns a version string for `WATCH`, which changes whenever the lock changes. */
  version(name: string): string {
    Object.assign(this.#access(name), { hasReadValue: true, hasReadTtl: true })
    const state = this.#known.get(name)
    if (state?._tag === "Held") return `${state.grant?.session} ${state.grant?.token} ${state.grant?.deadline}`
    if (state?._tag === "Free") return `${state.lastToken}`
    this.needsRead = true
    return ""
  }

  /** Buffers a write. A null TTL means no expiry, and an undefined TTL keeps the current deadline. */
  set(name: string, value: string, ttlMs: number | null | undefined): void {
    const access = this.#access(name)
    const kept = this.has(name) ? access.write?.ttlMs : null
    this.#held(name)
    access.write = { value, ttlMs: ttlMs === undefined ? kept : ttlMs }
  }

  /** Buffers a new TTL for a lock, which must be held. */
  setTtl(name: string, ttlMs: number | null): void {
    const access = this.#access(name)
    access.write = { value: access.write?.value ?? this.#held(name)?.value ?? "", ttlMs }
  }

  delete(name: string): boolean {
    if (!this.has(name)) return false
    this.#held(name)
    Object.assign(this.#access(name), { write: null, wasDeleted: true })
    return true
  }

  /** Converts the recorded reads and writes into conditions and changes. Throws a `Rejection` for a forbidden write. */
  plan(): Plan {
    const changes: Array<Change> = []
    for (const [name, access] of this.#accesses) {
      const change = access.write === undefined ? null : changeOf(name, this.#knownHeld(name), access, access.write)
      if (change !== null) changes.push(change)
    }
    return { conditions: this.conditions(), changes }
  }

  conditions(): ReadonlyArray<Condition> {
    return Array.from(this.#accesses, ([name, { hasReadTtl }]) => {
      const held = this.#knownHeld(name)
      const grant = held?.grant ?? null
      return { name, grant, exists: held !== undefined, includesDeadline: grant !== null && hasReadTtl }
    })
  }

  #access(name: string): Access {
    let access = this.#accesses.get(name)
    if (access === undefined) {
      if (this.#accesses.size === locksMax) throw tooManyLocks
      this.#accesses.set(name, access = { hasReadValue: false, hasReadTtl: false, wasDeleted: false })
    }
    return access
  }

  /** Returns a lock's state if it is held. Call this wherever a command depends on more than the key's existence. */
  #held(name: string): Held | undefined {
    if (this.#known.get(name)?._tag === "Unavailable") this.needsRead = true
    return this.#knownHeld(name)
  }

  #knownHeld(name: string): Held | undefined {
    const state = this.#known.get(name)
    return state?._tag === "Held" ? state : undefined
  }
}

const changeOf = (
  name: string,
  held: Held | undefined,
  { hasReadValue, wasDeleted }: Access,
  write: Exclude<Access["write"], undefined>
): Change | null => {
  if (held === undefined) return write && { _tag: "Take", name, value: write.value, ttlMs: write.ttlMs ?? null }
  const { grant } = held
  if (grant?.isOwn !== true) throw notOwn(name)
  if (write === null) return { _tag: "Release", name, grant, isUnconditional: !hasReadValue }
  const value = write.value === held.value ? undefined : write.value
  // These overwrites make another client the holder, which would then share its predecessor's fencing token.
  if (value !== undefined && (wasDeleted || !hasReadValue)) throw overwrite(name)
  return value === undefined && write.ttlMs === undefined
    ? null
    : { _tag: "Update", name, grant, value, ttlMs: write.ttlMs }
}

const notOwn = (name: string): Rejection => {
  const quoted = JSON.stringify(name)
  const sentence = `${quoted} is held by a client of another kind or another account, and Holdfast lets only its ` +
    `holder change it. To force-release it: holdfast free ${quoted}`
  return new Rejection("ERR", "not-holder", sentence)
}

const overwrite = (name: string): Rejection =>
  unsupported(
    `replacing the holder of ${JSON.stringify(name)} in one step`,
    "Release the lock and acquire it in two commands, or change its value with SET XX."
  )

/** The prefix of token keys: `GET holdfast:token:KEY` returns the fencing token of the lock KEY. */
const tokenMarker = "holdfast:token:"

/** Returns the lock name prefix for a Redis database. The prefix is part of the stored data and must not change. */
export const databasePrefix = (database: number): string => database === 0 ? "" : `db${database}:`

/** Maps the keys of one Redis database to lock names, and resolves `holdfast:token:` keys to fencing tokens. */
export class Keyspace {
  readonly view: TransactionView
  /** The selected database. `SELECT` in a script changes it only until the script ends. */
  database: number

  constructor(view: TransactionView, database: number) {
    this.view = view
    this.database = database
  }

  value(key: string): string | null {
    if (!key.includes(tokenMarker)) return this.view.value(this.lock(key))
    return this.view.token(this.lockBehind(key))?.toString() ?? null
  }

  has(key: string): boolean {
    return key.includes(tokenMarker) ? this.value(key) !== null : this.view.has(this.lock(key))
  }

  /** Returns the lock name for a key, removing `holdfast:token:`, which may follow a client library's key prefix. */
  lockBehind(key: string): string {
    return this.lock(key.replace(tokenMarker, ""))
  }

  lock(key: string): string {
    this.view.budget.spend(4 + key.length / 8)
    if (key.includes(tokenMarker)) throw unsupported(`this command on ${tokenMarker}NAME`, "Read it with GET.")
    return databasePrefix(this.database) + decodeKey(key)
  }
}

const decodeKey = (key: string): string => {
  if (!/[\x80-\xff]/.test(key)) return key
  const bytes = Buffer.from(key, "latin1")
  if (isUtf8(bytes)) return bytes.toString()
  const hint = key.startsWith(javaSerializationMagic)
    ? "This key is a serialized Java object: use StringRedisSerializer for keys."
    : "Check the client's key serializer."
  throw new Rejection("REJECTED", "name", `Holdfast requires lock names in UTF-8. ${hint}`)
}

const javaSerializationMagic = "\xac\xed"
