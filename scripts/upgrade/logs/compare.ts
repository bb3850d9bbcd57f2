/**
 * Whether an earlier release and this one do the same with a log. Both apply its entries, from the same bytes. After
 * each entry they have to give the same answers and events, and to show the same locks. In the end both have to read
 * the same state from the snapshot of either.
 *
 * What one release tells the other goes through their codecs, as it does between their nodes.
 */
import { isDeepStrictEqual } from "node:util"
import type { LockName } from "../../../src/lock/Identifiers.ts"
import type { LockQuery } from "../../../src/lock/LockQuery.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { Answer, Command, Query, Reply } from "../../../src/node/Command.ts"
import { logIndex, Term } from "../../../src/raft/Entry.ts"
import type { Given, Log } from "./randomLogs.ts"
import type { StateMachine, Store } from "./StateMachine.ts"

export interface Both<A> {
  readonly earlier: A
  readonly present: A
}

/** What has to be the same in both releases. */
interface Fact extends Both<unknown> {
  readonly what: string
}

export interface Difference extends Fact {
  /** The log until then. */
  readonly log: ReadonlyArray<Given>
}

export interface Comparison {
  readonly machines: Both<StateMachine>
  /** The release that writes the log. */
  readonly leader: keyof Both<unknown>
  readonly locks: ReadonlyArray<LockName>
}

/** The first difference; null if there is none. */
export const differenceIn = (log: Log, comparison: Comparison): Difference | null => {
  const entries: Array<Given> = []
  for (const fact of factsOf(log, comparison, entries)) {
    if (!isDeepStrictEqual(fact.earlier, fact.present)) return { ...fact, log: entries }
  }
  return null
}

function* factsOf(log: Log, { leader, locks, machines }: Comparison, entries: Array<Given>): Generator<Fact> {
  const stores = { earlier: machines.earlier.make(), present: machines.present.make() }
  const talk = talkOf(machines)
  for (let next = log.next(); !next.done;) {
    const { commands, note, time } = next.value
    entries.push(next.value)
    const asked = leader === "earlier" ? commands : commands.map(talk.forward)
    // Only the first release writes entries without a note.
    const payload = { _tag: "Command", bytes: stores[leader].encode(asked, note!) } as const
    const entry = { index: logIndex(entries.length), term: Term.make(1), time, payload }
    const [earlier, present] = [stores.earlier.apply(entry), stores.present.apply(entry)]
    const heard = present.settled.map(({ reply, request }) => ({ request, reply: talk.answer(reply) }))
    yield leader === "earlier" ?
      { what: "answers", earlier: earlier.settled, present: heard } :
      { what: "answers", earlier: withoutNotices(earlier.settled), present: withoutNotices(heard) }
    yield { what: "answers about access", earlier: earlier.access, present: present.access }
    yield { what: "events", earlier: earlier.events, present: present.events }
    yield* viewsOf(stores, talk, locks, time + 3)
    next = log.next(earlier.settled)
  }
  yield* recordsOf(stores, machines.earlier, "the earlier")
  // An earlier release does not keep what a leader of this one wants clients to be told.
  if (leader === "earlier") yield* recordsOf(stores, machines.present, "this")
}

/** What a node of the earlier release sends to a leader of this one, and what it gets back. */
const talkOf = ({ earlier: { codec }, present }: Both<StateMachine>) => ({
  forward: (command: Command): Command => present.codec.command.decode(codec.command.encode(command)),
  ask: (query: Query): Query => present.codec.query.decode(codec.query.encode(query)),
  answer: <A extends Reply | Answer>(answer: A): A => codec.outcome.decode(present.codec.outcome.encode(answer)) as A
})

/**
 * A leader of this release has clients told what they have lost. Nodes of earlier ones skip that, and do not know that
 * such a client may lose other locks with this one.
 */
const withoutNotices = (settled: ReadonlyArray<Settled>): ReadonlyArray<unknown> =>
  settled.map(({ reply, request }) => ({ request, reply: { ...reply, notices: undefined, alsoEnds: undefined } }))

function* viewsOf(
  { earlier, present }: Both<Store>,
  talk: ReturnType<typeof talkOf>,
  locks: ReadonlyArray<LockName>,
  now: number
): Generator<Fact> {
  for (const lock of locks) {
    for (const _tag of ["Lock", "Explain", "History"] as const) {
      const query = { _tag, lock }
      const answer = talk.answer(present.answer(talk.ask(query) as LockQuery, now))
      yield { what: `answer to ${_tag} ${lock}`, earlier: earlier.answer(query, now), present: answer }
    }
  }
}

/** Each record in the snapshots of both, as one of them reads it. */
function* recordsOf({ earlier, present }: Both<Store>, { read }: StateMachine, reader: string): Generator<Fact> {
  const [before, after] = [read(snapshotOf(earlier)), read(snapshotOf(present))]
  for (let at = 0; at < Math.max(before.length, after.length); at++) {
    yield { what: `state, as ${reader} release reads it`, earlier: before[at], present: after[at] }
  }
}

const snapshotOf = (store: Store): Uint8Array => {
  const reader = store.snapshot()
  const pieces: Array<Uint8Array> = []
  for (let piece = reader.next(); piece !== null; piece = reader.next()) pieces.push(piece.slice())
  return Buffer.concat(pieces)
}
