/**
 * The locks as one run of a command sees them, and what the run wishes to change. Commands run on a picture and not on
 * the locks, so that they can run again when a lock is not as it was taken to be.
 *
 * An unknown lock counts as free, and is named in `unread`.
 */
import { RedisError } from "./Reply.ts"

/** A grant of a lock. */
export interface Held {
  readonly token: number
  /** As the client of this port has given it; or a text for other clients, which no client gives. */
  readonly value: string
  /** Null if it has no end. */
  readonly expiresInMs: number | null
  /** The hash of its session. Null if clients of this port may not end this grant. */
  readonly session: string | null
}

/** `taken` is known to be held, and no more. */
export type Seen = Held | "free" | "taken"

export type SeenLocks = ReadonlyMap<string, Seen>

export type Wish =
  | { readonly _tag: "Take"; readonly name: string; readonly value: string; readonly ttlMs: number | null }
  | { readonly _tag: "Extend"; readonly name: string; readonly held: Held; readonly ttlMs: number | null }
  | { readonly _tag: "Release"; readonly name: string; readonly held: Held }

/** What a key holds at a moment of the run. */
export type Entry = Pick<Held, "value" | "expiresInMs">

export class Picture {
  /** The locks that were asked for. */
  readonly asked = new Set<string>()
  /** Those of them about which more has to be known. */
  readonly unread = new Set<string>()
  /** Whether the run has asked for the token of a lock that it wishes to take. */
  needsTokens = false
  readonly #seen: SeenLocks
  readonly #tokens: ReadonlyMap<string, number>
  readonly #changed = new Map<string, Entry | null>()

  /** `tokens` are those of locks that an earlier run wished to take, and that it got. */
  constructor(seen: SeenLocks, tokens: ReadonlyMap<string, number> = new Map()) {
    this.#seen = seen
    this.#tokens = tokens
  }

  has(name: string): boolean {
    const changed = this.#changed.get(name)
    if (changed !== undefined) return changed !== null
    return this.#see(name) !== "free"
  }

  get(name: string): Entry | null {
    const changed = this.#changed.get(name)
    if (changed !== undefined) return changed
    const seen = this.#see(name)
    if (seen === "taken") this.unread.add(name)
    return typeof seen === "string" ? null : seen
  }

  /** The fencing token of its holder; null if nobody holds it. */
  tokenOf(name: string): number | null {
    if (this.get(name) === null) return null
    const seen = this.#seen.get(name)
    if (typeof seen === "object") return seen.token
    this.needsTokens = true
    return this.#tokens.get(name) ?? 0
  }

  set(name: string, entry: Entry): void {
    this.get(name)
    this.#changed.set(name, entry)
  }

  delete(name: string): boolean {
    const isThere = this.get(name) !== null
    if (isThere) this.#changed.set(name, null)
    return isThere
  }

  get wishes(): ReadonlyArray<Wish> {
    return [...this.#changed].flatMap(([name, entry]) => wishOf(name, this.#seen.get(name) ?? "free", entry) ?? [])
  }

  #see(name: string): Seen {
    this.asked.add(name)
    const seen = this.#seen.get(name)
    if (seen === undefined) this.unread.add(name)
    return seen ?? "free"
  }
}

const wishOf = (name: string, seen: Seen, entry: Entry | null): Wish | null => {
  if (typeof seen === "string") {
    return entry === null ? null : { _tag: "Take", name, value: entry.value, ttlMs: entry.expiresInMs }
  }
  if (seen.session === null) throw new RedisError(notTheirs(name))
  if (entry === null) return { _tag: "Release", name, held: seen }
  if (entry.value !== seen.value) throw new RedisError(anotherValue(name))
  return { _tag: "Extend", name, held: seen, ttlMs: entry.expiresInMs }
}

const notTheirs = (name: string) =>
  `ERR ${
    JSON.stringify(name)
  } is held by a client of another kind or another account, so only its holder releases or ` +
  `extends it. To take it back: holdfast free ${JSON.stringify(name)}`

const anotherValue = (name: string) =>
  `ERR ${JSON.stringify(name)} is held, and its value stays until it is released. Holdfast keeps locks and is no cache.`
