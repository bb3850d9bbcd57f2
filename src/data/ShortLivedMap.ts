/**
 * A `Map` for short-lived entries, which avoids two costs of V8's implementation.
 *
 * When V8 grows or compacts a `Map`, the old hash table keeps a pointer to the new table. If the old table is in the
 * old generation, only a rare full collection frees it. Until then, it keeps all later tables and their entries alive,
 * and the program pauses while V8 copies them. This map therefore periodically replaces its `Map` with a copy, which
 * has fresh tables that no old table points to.
 *
 * V8 also allocates a new table whenever a `Map` becomes empty. A client often has only one request in flight, so a
 * single entry is stored without a `Map`.
 */
export class ShortLivedMap<K, V> {
  /** Null until there are two entries, and again once there are none. */
  #map: Map<K, V> | null = null
  /** The only entry, while `#map` is null. */
  #key: K | typeof absent = absent
  #value: V | undefined = undefined
  /** How many entries were added since the last copy. */
  #added = 0

  get size(): number {
    return this.#map?.size ?? (this.#key === absent ? 0 : 1)
  }

  get(key: K): V | undefined {
    if (this.#map !== null) return this.#map.get(key)
    return this.#key === key ? this.#value : undefined
  }

  has(key: K): boolean {
    return this.#map?.has(key) ?? this.#key === key
  }

  set(key: K, value: V): void {
    if (this.#map === null && (this.#key === absent || this.#key === key)) {
      this.#key = key
      this.#value = value
      return
    }
    if (this.#map === null || this.#added >= addedMin + 2 * this.#map.size) {
      this.#replace(this.#map === null ? this.#asMap() : new Map(this.#map))
    }
    this.#added++
    this.#map!.set(key, value)
  }

  /** Deletes an entry, and returns whether the key existed. */
  delete(key: K): boolean {
    const existed = this.#map?.delete(key) ?? this.#key === key
    if (existed && !this.#map?.size) this.clear()
    return existed
  }

  clear(): void {
    this.#replace(null)
  }

  /** Keys, values and entries are iterated in insertion order. Entries added meanwhile may be left out. */
  keys(): MapIterator<K> {
    return this.#asMap().keys()
  }

  values(): MapIterator<V> {
    return this.#asMap().values()
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.#asMap()[Symbol.iterator]()
  }

  #asMap(): Map<K, V> {
    if (this.#map !== null) return this.#map
    const map = new Map<K, V>()
    return this.#key === absent ? map : map.set(this.#key, this.#value!)
  }

  #replace(map: Map<K, V> | null): void {
    this.#map = map
    this.#key = absent
    this.#value = undefined
    this.#added = 0
  }
}

const absent = Symbol("absent")

/**
 * The minimum number of insertions between two copies of the map, which keeps the amortized cost of copying negligible.
 */
const addedMin = 32
