/**
 * A string-keyed map that grows without long pauses. Once large, it is split into many small maps selected by key hash.
 *
 * A `Map` that outgrows its table rehashes all entries at once. With a million keys, that stalls a node for 100 ms or
 * more. Here each resize copies only one shard. The order of entries is unspecified.
 */
import { ShortLivedMap } from "./ShortLivedMap.ts"

export class ShardedMap<K extends string, T> {
  /** The shards. A small map has a single shard, which is split into `shardCount` shards when it is full. */
  #shards: ReadonlyArray<ShortLivedMap<K, T>> = [new ShortLivedMap()]
  #size = 0

  get size(): number {
    return this.#size
  }

  get(key: K): T | undefined {
    return this.#shardOf(key).get(key)
  }

  /** Adds an item, or replaces the one with the same key. */
  add(key: K, item: T): void {
    if (this.#shards.length === 1 && this.#size >= unshardedMax) this.#split()
    const shard = this.#shardOf(key)
    this.#size -= shard.size
    shard.set(key, item)
    this.#size += shard.size
  }

  /** Deletes an entry, and returns whether the key existed. */
  delete(key: K): boolean {
    const isFound = this.#shardOf(key).delete(key)
    if (isFound) this.#size--
    return isFound
  }

  #shardOf(key: K): ShortLivedMap<K, T> {
    return this.#shards.length === 1 ? this.#shards[0]! : this.#shards[hashOf(key) & (shardCount - 1)]!
  }

  #split(): void {
    const [all] = this.#shards
    this.#shards = Array.from({ length: shardCount }, () => new ShortLivedMap())
    for (const [key, item] of all!) this.#shardOf(key).set(key, item)
  }
}

/** The size at which the map is split into shards. Copying this many keys takes a fraction of a millisecond. */
const unshardedMax = 4_096

/** The number of shards, which must be a power of two. With a million keys, each shard has about 4,000. */
const shardCount = 256

// FNV-1a over the last characters, which is where numbered names differ.
const hashOf = (key: string): number => {
  let hash = 0x811c_9dc5
  for (let at = Math.max(0, key.length - hashedLength); at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193)
  }
  return hash ^ (hash >>> 15)
}

const hashedLength = 24
