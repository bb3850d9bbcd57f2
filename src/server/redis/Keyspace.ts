/**
 * The keys of one database, as a command sees them. A key is the name of a lock, and what it holds is the value on the
 * lock.
 */
import type { Entry, Picture } from "./TransactionView.ts"
import { RedisError } from "./Reply.ts"

/** `GET` of this and the name of a lock gives the fencing token of its holder. */
export const tokenPrefix = "holdfast:token:"

export class Keyspace {
  readonly #picture: Picture
  #database: number

  constructor(picture: Picture, database: number) {
    this.#picture = picture
    this.#database = database
  }

  /** Scripts may do this too, and it lasts until their end. */
  select(database: number): void {
    this.#database = database
  }

  has(key: string): boolean {
    return key.startsWith(tokenPrefix) ? this.value(key) !== null : this.#picture.has(this.#nameOf(key))
  }

  value(key: string): string | null {
    if (!key.startsWith(tokenPrefix)) return this.get(key)?.value ?? null
    const token = this.#picture.tokenOf(this.#nameOf(key.slice(tokenPrefix.length)))
    return token === null ? null : String(token)
  }

  get(key: string): Entry | null {
    return this.#picture.get(this.#nameOf(key))
  }

  /** Without `expiresInMs` the lock has no end. */
  set(key: string, value: string, expiresInMs: number | null): void {
    this.#picture.set(this.#nameOf(key), { value, expiresInMs })
  }

  delete(key: string): boolean {
    return this.#picture.delete(this.#nameOf(key))
  }

  #nameOf(key: string): string {
    return nameOf(key, this.#database)
  }
}

/** The name of the lock for a key. Databases are told apart, because their programs know nothing of each other. */
const nameOf = (key: string, database: number): string => {
  const bytes = Buffer.from(key, "latin1")
  const text = bytes.toString()
  if (!Buffer.from(text).equals(bytes)) throw new RedisError("ERR The name of a lock must be UTF-8.")
  if (text.startsWith(tokenPrefix)) throw new RedisError(`ERR ${tokenPrefix}NAME can only be read: it is no lock.`)
  return database === 0 ? text : `db${database}:${text}`
}
