/**
 * Presents complete nodes to the shared invariants. Each node decodes its own copy of an entry, so copies are matched
 * by content.
 */
import * as Codec from "../../../src/node/codec/Codec.ts"
import type { Entry, Payload } from "../../../src/raft/Entry.ts"
import type { Config } from "../../../src/raft/RaftState.ts"
import { isSame, type World } from "../../../src/sim/World.ts"
import type { NodeHost } from "./NodeHost.ts"

export class NodeWorld implements World {
  nodes: ReadonlyArray<NodeHost> = []
  readonly committed: Array<Entry> = []
  readonly configs: Array<Config> = []
  readonly now: () => number
  /** The first observed copy of each entry, by index and term, and by copy. */
  readonly #firsts = new Map<string, Array<Entry>>()
  readonly #known = new WeakMap<Entry, Entry>()

  constructor(now: () => number) {
    this.now = now
  }

  readonly canonical = (entry: Entry): Entry => this.#known.get(entry) ?? this.#see(entry)

  readonly commandsOf = ({ payload }: Entry): Codec.Batch["commands"] =>
    payload._tag === "Command" ? Codec.batch.decode(payload.bytes).commands : []

  #see(entry: Entry): Entry {
    const { index, payload, term, time } = entry
    const key = `${index} of ${term}`
    const firsts = this.#firsts.get(key) ?? []
    const first = firsts.find((other) => other.time === time && isSamePayload(other.payload, payload)) ?? entry
    if (first === entry) this.#firsts.set(key, [...firsts, entry])
    this.#known.set(entry, first)
    return first
  }
}

const isSamePayload = (one: Payload, other: Payload): boolean => {
  if (one._tag !== "Command" || other._tag !== "Command") return isSame(one, other)
  return one.bytes.length === other.bytes.length && one.bytes.every((byte, at) => byte === other.bytes[at])
}
