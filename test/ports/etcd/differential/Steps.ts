/**
 * A seeded generator of etcd request sequences. A step is symbolic, so it fits both servers, and still makes sense when
 * other steps are removed: it names a lease by its index, and a revision by counting back through the earlier writes.
 */
import { compareResults, compareTargets, sortOrders, sortTargets } from "../../../../src/ports/etcd/Messages.ts"
import type { Rng } from "../../../../src/sim/Rng.ts"

/** `back` writes ago, plus `delta`. Or the create revision of a key, if the sequence has created it. */
export type Revision = { readonly back: number; readonly delta: number } | {
  readonly of: string
  readonly delta: number
}

/**
 * A request, with the field names of its message. `key`, `rangeEnd` and `name` are relative to the sequence's prefix,
 * with one byte per character, and `{x0}` or `{d0}` stands for lease 0 in hexadecimal or decimal.
 */
export interface Fields {
  readonly [field: string]: string | number | boolean | Revision | Fields | ReadonlyArray<Fields | number> | undefined
}

export interface Step {
  readonly call: string
  readonly request: Fields
  /** Chooses the connection. */
  readonly via: number
  /** What lock libraries send. Release 5a4fc2e accepted it, so it must never be rejected. */
  readonly isRecipe?: true
}

/** Leases 0 to 2 are granted at their first use. */
export const unknownLease = 3

// One name is never used both as a plain key and as a queue, which is a documented difference.
const plainKeys = ["a", "a/x", "a/y", "ab", "\xc3\xbf", "h/4abcdef012345678", "w/{x0}-x", "a/holder-2"]
const queues = ["q", "q", "q/sub", "r"]
const values = ["", "one", "two", "two", "\xc3\xa9", "\xff\x00", "base64:x"]
const prefixes = ["", "a", "a/", "q", "q/", "q/", "q/4", "r/", "\xc3\xbf", "\xc3"]

export const prefixRange = (key: string): Fields => ({
  key,
  rangeEnd: key === "" ? "\xff" : key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) + 1)
})

const queueKey = (lock: string, lease: number): string => `${lock}/{${lease === 2 ? "d" : "x"}${lease}}`

class Generator {
  readonly #rng: Rng

  constructor(rng: Rng) {
    this.#rng = rng
  }

  step(): Step {
    const rng = this.#rng
    const kinds = [this.#recipe, this.#recipe, this.#recipe, this.#general, this.#general, this.#service, this.#other]
    return { ...rng.pick(kinds).call(this), via: rng.between(0, 5) }
  }

  #recipe(): Omit<Step, "via"> {
    const rng = this.#rng
    const [lock, lease, plain, value] = [rng.pick(queues), rng.between(0, 2), rng.pick(plainKeys), rng.pick(values)]
    const key = queueKey(lock, lease)
    const byCreation = { ...prefixRange(`${lock}/`), limit: 1, sortTarget: sortTargets.create }
    const first = { range: { ...byCreation, sortOrder: sortOrders.ascend } }
    const isNew = (key: string) => [{ key, target: rng.pick([compareTargets.create, compareTargets.version]) }]
    const isOwner = [{ key, target: compareTargets.create, createRevision: { of: key, delta: 0 } }]
    const txn = (request: Fields) => ({ call: "KV/Txn", request })
    const create = (key: string) =>
      txn({ compare: isNew(key), success: [{ put: { key, value, lease } }], failure: [{ range: { key } }] })
    const mutex = txn({
      compare: isNew(key),
      success: [{ put: { key, lease } }, first],
      failure: [{ range: { key } }, first]
    })
    const ahead = { ...byCreation, sortOrder: sortOrders.descend, maxCreateRevision: { of: key, delta: -1 } }
    const step = rng.pick([
      mutex,
      mutex,
      create(key),
      create(plain),
      create(plain),
      txn({ compare: isOwner, success: [{ put: { key, value, lease } }] }),
      txn({ compare: isOwner, success: [{ deleteRange: { key } }] }),
      txn({
        compare: [{ key: plain, target: compareTargets.value, value }],
        success: [{ deleteRange: { key: plain } }]
      }),
      { call: "KV/Range", request: rng.pick<Fields>([{ key }, { key: plain }, first.range, ahead]) },
      { call: "KV/DeleteRange", request: { key: rng.pick([key, plain]) } }
    ])
    return { ...step, isRecipe: true }
  }

  #general(): Omit<Step, "via"> {
    const rng = this.#rng
    if (rng.chance(0.4)) return { call: "KV/Range", request: this.#get(0.2) }
    if (rng.chance(0.15)) return { call: "KV/DeleteRange", request: this.#delete() }
    const some = (max: number, make: () => Fields) => Array.from({ length: rng.between(0, max) }, make)
    const branch = () => some(3, () => this.#operation())
    return {
      call: "KV/Txn",
      request: { compare: some(2, () => this.#compare()), success: branch(), failure: branch() }
    }
  }

  #service(): Omit<Step, "via"> {
    const rng = this.#rng
    const [name, lease, value] = [rng.pick(queues), rng.between(0, 1), rng.pick(values)]
    const key = queueKey(name, lease)
    const leader = rng.chance(0.05) ? undefined : { name, key, lease, rev: { of: key, delta: 0 } }
    const step = rng.pick<Omit<Step, "via">>([
      { call: "Lock/Lock", request: { name, lease } },
      { call: "Lock/Unlock", request: { key } },
      { call: "Election/Campaign", request: { name, lease, value } },
      { call: "Election/Proclaim", request: { leader, value } },
      { call: "Election/Resign", request: { leader } },
      { call: "Election/Leader", request: { name } }
    ])
    return { ...step, isRecipe: true }
  }

  #other(): Omit<Step, "via"> {
    const rng = this.#rng
    const id = rng.between(0, unknownLease)
    const create = {
      ...this.#range(),
      startRevision: this.#maybe(0.6, () => this.#revision(0, 1)),
      filters: rng.pick([[], [], [0], [1], [0, 1]]),
      watchId: this.#maybe(0.2, () => rng.between(1, 3)),
      ...this.#flags(0.3, "prevKv", "progressNotify", "fragment")
    }
    return rng.pick<Omit<Step, "via">>([
      { call: "Watch/create", request: create },
      { call: "Watch/create", request: create },
      { call: "Watch/create", request: create },
      { call: "Watch/cancel", request: { watchId: rng.between(1, 2) } },
      { call: "Watch/reconnect", request: {} },
      { call: "Lease/LeaseRevoke", request: { id }, isRecipe: true },
      { call: "Lease/LeaseKeepAlive", request: { id }, isRecipe: true },
      { call: "Lease/LeaseTimeToLive", request: { id, keys: rng.chance(0.7) }, isRecipe: true }
    ])
  }

  #maybe<A>(probability: number, make: () => A): A | undefined {
    return this.#rng.chance(probability) ? make() : undefined
  }

  #flags(probability: number, ...names: ReadonlyArray<string>): Fields {
    return Object.fromEntries(names.filter(() => this.#rng.chance(probability)).map((name) => [name, true]))
  }

  /** The servers have different gaps between revisions, so `delta` must not change the order against other writes. */
  #revision(...deltas: ReadonlyArray<number>): Revision {
    return { back: this.#rng.between(0, 4), delta: this.#rng.pick(deltas) }
  }

  #key(): string {
    const rng = this.#rng
    return rng.chance(0.5) ? rng.pick(plainKeys) : queueKey(rng.pick(queues), rng.between(0, 2))
  }

  #range(): Fields {
    const rng = this.#rng
    if (rng.chance(0.4)) return { key: this.#key() }
    return rng.chance(0.75) ? prefixRange(rng.pick(prefixes)) : { key: this.#key(), rangeEnd: this.#key() }
  }

  #get(historic: number): Fields {
    const rng = this.#rng
    return {
      ...this.#range(),
      limit: rng.pick([0, 0, 1, 2, -1]),
      revision: this.#maybe(historic, () => this.#revision(0)),
      sortOrder: rng.between(0, 2),
      sortTarget: rng.between(0, 4),
      minModRevision: this.#maybe(0.1, () => this.#revision(0, 1)),
      maxModRevision: this.#maybe(0.1, () => this.#revision(0, -1)),
      minCreateRevision: this.#maybe(0.1, () => this.#revision(0, 1)),
      maxCreateRevision: this.#maybe(0.1, () => this.#revision(0, -1)),
      ...this.#flags(0.15, "serializable", "keysOnly", "countOnly")
    }
  }

  #delete(): Fields {
    return { ...this.#range(), ...this.#flags(0.5, "prevKv") }
  }

  #put(): Fields {
    const rng = this.#rng
    const lease = rng.between(0, 2)
    const key = rng.chance(0.5) ? rng.pick(plainKeys) : queueKey(rng.pick(queues), lease)
    const flags = { ...this.#flags(0.15, "ignoreValue", "ignoreLease"), ...this.#flags(0.5, "prevKv") }
    const other = key.includes("{") || rng.chance(0.5) ? unknownLease : undefined
    return {
      key,
      value: flags["ignoreValue"] && rng.chance(0.9) ? undefined : rng.pick(values),
      lease: flags["ignoreLease"] && rng.chance(0.9) ? undefined : rng.chance(0.92) ? lease : other,
      ...flags
    }
  }

  #operation(): Fields {
    const choice = this.#rng.next()
    if (choice < 0.55) return { range: this.#get(0.03) }
    if (choice < 0.98) return choice < 0.85 ? { put: this.#put() } : { deleteRange: this.#delete() }
    return choice < 0.99 ? { txn: {} } : {}
  }

  #compare(): Fields {
    const rng = this.#rng
    const revision = this.#maybe(0.7, () => this.#revision(0))
    const operand = rng.pick<Fields>([
      { target: compareTargets.version, version: rng.between(0, 2) },
      { target: compareTargets.create, createRevision: revision },
      { target: compareTargets.mod, modRevision: revision },
      { target: compareTargets.value, value: rng.pick(values) },
      { target: compareTargets.lease, lease: this.#maybe(0.8, () => rng.between(0, 2)) }
    ])
    return { ...this.#range(), result: rng.pick(Object.values(compareResults)), ...operand }
  }
}

export const generate = (rng: Rng): ReadonlyArray<Step> => {
  const generator = new Generator(rng)
  return Array.from({ length: rng.between(4, 20) }, () => generator.step())
}
