/**
 * A naive model of the log, and random writes that obey Raft's rules. Each write is described relative to the current
 * log, so every sequence of descriptions is valid.
 */
import { Arbitrary, Schema } from "effect"
import { type Entry, LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { LogWrite, Recovered } from "../../../src/storage/LogStore.ts"
import { commandOf, entryAt, hardStateOf, placeOf, type Stamp } from "./Entries.ts"

export type Model = Pick<Recovered, "hardState" | "start" | "entries">

export const emptyModel: Model = {
  hardState: hardStateOf(0, null),
  start: placeOf(entryAt(0, { term: 0 })),
  entries: []
}

export const modelOf = ({ entries, hardState, start }: Recovered): Model => ({ hardState, start, entries })

export const nextModel = (model: Model, { compactTo, entries, hardState, reset }: LogWrite): Model => {
  const kept = reset ? [] : model.entries.filter(({ index }) => index < (entries[0]?.index ?? Infinity))
  const all = [...kept, ...entries]
  const last = all.find(({ index }) => index === compactTo)
  const start = last === undefined ? reset ?? model.start : placeOf(last)
  return { hardState: hardState ?? model.hardState, start, entries: all.filter(({ index }) => index > start.index) }
}

const upTo = (maximum: number) => Schema.Int.check(Schema.isBetween({ minimum: 0, maximum }))

const WriteSpec = Schema.Struct({
  /** How much the node's term increases. */
  rise: upTo(2),
  /** The candidate that gets the vote, if the vote is still free. */
  vote: Schema.NullOr(Schema.Literals(["n1", "n2"])),
  /** How many entries are truncated, and how many are appended. */
  cut: upTo(3),
  sizes: Schema.Array(upTo(200)).check(Schema.isMaxLength(6)),
  wait: upTo(5),
  /** The distance from the end of the log to a snapshot that replaces it; null if there is none. */
  skip: Schema.NullOr(Schema.Int.check(Schema.isBetween({ minimum: -4, maximum: 300 }))),
  /** How many entries remain after compaction; null if there is no compaction. */
  retain: Schema.NullOr(upTo(9))
})

export type Script = ReadonlyArray<typeof WriteSpec.Type>

export const AnyScript = Arbitrary.array(Arbitrary.schema(WriteSpec), { minLength: 0, maxLength: 12 })

export const writeOf = (model: Model, spec: typeof WriteSpec.Type): LogWrite => {
  const { hardState } = model
  const term = hardState.term + spec.rise
  const canVote = spec.rise > 0 || hardState.votedFor === null
  const vote = spec.vote === null ? null : NodeId.make(spec.vote)
  const isNew = spec.rise > 0 || (canVote && vote !== null)
  const last = model.entries.at(-1) ?? model.start
  const reset = spec.skip === null ? null : resetTo(model, last.index + spec.skip, { term, time: last.time })
  const kept = reset ?? model.entries.at(-1 - spec.cut) ?? model.start
  const added = spec.sizes.map((size, offset): Entry =>
    commandOf(kept.index + 1 + offset, new Uint8Array(size).fill(offset), { term, time: kept.time + spec.wait })
  )
  const end = added.at(-1) ?? reset ?? last
  return {
    hardState: isNew ? hardStateOf(term, canVote ? vote : hardState.votedFor) : null,
    reset,
    entries: added,
    compactTo: spec.retain === null ? null : LogIndex.make(Math.max(0, end.index - spec.retain))
  }
}

const resetTo = ({ start }: Model, index: number, stamp: Stamp) => placeOf(entryAt(Math.max(start.index, index), stamp))
