/**
 * A `Map` for short-lived entries, which periodically replaces itself with a copy.
 *
 * When V8 grows or compacts a `Map`, the old hash table keeps a pointer to the new table. If the old table is in the
 * old generation, only a rare full collection frees it. Until then, it keeps all later tables and their entries alive,
 * and the program pauses while V8 copies them. A copy of the map has fresh tables that no old table points to.
 */
export class ShortLivedMap<K, V> {
  #map = new Map<K, V>()
  /** How many entries were added since the last copy. */
  #added = 0

  get size(): number {
    return this.#map.size
  }

  get(key: K): V | undefined {
    return this.#map.get(key)
  }

  has(key: K): boolean {
    return this.#map.has(key)
  }

  set(key: K, value: V): void {
    if (this.#added >= addedMin + 2 * this.#map.size) {
      this.#map = new Map(this.#map)
      this.#added = 0
    }
    this.#added++
    this.#map.set(key, value)
  }

  /** Deletes an entry, and returns whether the key existed. */
  delete(key: K): boolean {
    return this.#map.delete(key)
  }

  clear(): void {
    this.#map = new Map()
    this.#added = 0
  }

  /** Keys, values and entries are iterated in insertion order. */
  keys(): MapIterator<K> {
    return this.#map.keys()
  }

  values(): MapIterator<V> {
    return this.#map.values()
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.#map[Symbol.iterator]()
  }
}

/**
 * The minimum number of insertions between two copies of the map, which keeps the amortized cost of copying negligible.
 */
const addedMin = 32
