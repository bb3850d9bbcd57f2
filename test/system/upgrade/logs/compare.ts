/**
 * Checks that an earlier release and the current code apply a log identically. Both apply the same bytes. After each
 * entry their replies, events, query results and whole states must match.
 *
 * Messages between the two pass through their codecs, as they do between nodes.
 */
import { isDeepStrictEqual } from "node:util"
import type { LockName } from "../../../../src/lock/Identifiers.ts"
import type { LockEvent } from "../../../../src/lock/LockEvent.ts"
import type { LockQuery } from "../../../../src/lock/LockQuery.ts"
import type { LockReply, Settled } from "../../../../src/lock/LockReply.ts"
import type { Answer, Command, Query, Reply } from "../../../../src/node/Command.ts"
import { logIndex, Term } from "../../../../src/raft/Entry.ts"
import type { Log, LogEntry } from "./randomLogs.ts"
import type { StateMachine, Store } from "./StateMachine.ts"

export interface Both<A> {
  readonly earlier: A
  readonly current: A
}

/** A value that must be the same in both releases. */
interface Fact extends Both<unknown> {
  readonly what: string
}

export interface Difference extends Fact {
  /** The log entries up to the first difference. */
  readonly log: ReadonlyArray<LogEntry>
}

export interface Comparison {
  readonly machines: Both<StateMachine>
  /** The release that writes the log. */
  readonly leader: keyof Both<unknown>
  readonly locks: ReadonlyArray<LockName>
  /** Whether the events of the earlier release have the field `kept`. */
  readonly marksKept: boolean
}

/** Returns the first difference between the two releases, or null if there is none. */
export const differenceIn = (log: Log, comparison: Comparison): Difference | null => {
  const entries: Array<LogEntry> = []
  for (const fact of factsOf(log, comparison, entries)) {
    if (!isDeepStrictEqual(fact.earlier, fact.current)) return { ...fact, log: entries }
  }
  return null
}

function* factsOf(log: Log, comparison: Comparison, entries: Array<LogEntry>): Generator<Fact> {
  const { leader, locks, machines, marksKept } = comparison
  const stores = { earlier: machines.earlier.make(), current: machines.current.make() }
  const forwarding = forwardingOf(machines)
  for (let next = log.next(); !next.done;) {
    const { commands, note, time } = next.value
    entries.push(next.value)
    const proposed = leader === "earlier" ? commands : commands.map(forwarding.forward)
    // Only the first release writes entries without a note.
    const payload = { _tag: "Command", bytes: stores[leader].encode(proposed, note!) } as const
    const entry = { index: logIndex(entries.length), term: Term.make(1), time, payload }
    const [earlier, current] = [stores.earlier.apply(entry), stores.current.apply(entry)]
    const replies = current.settled.map(({ reply, request }) => ({ request, reply: forwarding.answer(reply) }))
    // A reply in memory may have properties that its schema lacks, so both sides go through a codec.
    const { decode, encode } = machines.earlier.codec.outcome
    const expected = earlier.settled.map(({ reply, request }) => ({
      request,
      reply: decode(encode(reply)) as LockReply
    }))
    yield leader === "earlier" ?
      { what: "replies", earlier: expected, current: replies } :
      { what: "replies", earlier: withoutNotices(expected), current: withoutNotices(replies) }
    yield { what: "access replies", earlier: earlier.access, current: current.access }
    yield {
      what: "events",
      earlier: earlier.events,
      current: marksKept ? current.events : current.events.map(withoutKept)
    }
    yield* viewsOf(stores, forwarding, locks, time + 3)
    if (leader === "earlier") yield wholeStateOf(stores, machines.current)
    next = log.next(earlier.settled)
  }
  yield* recordsOf(stores, machines.earlier, "the earlier")
  // An earlier release may drop the revocation notices that a current leader asks for.
  if (leader === "earlier") yield* recordsOf(stores, machines.current, "this")
}

/** The requests that an earlier node forwards to a current leader, and the responses. */
const forwardingOf = ({ earlier: { codec }, current }: Both<StateMachine>) => ({
  forward: (command: Command): Command => current.codec.command.decode(codec.command.encode(command)),
  query: (query: Query): Query => current.codec.query.decode(codec.query.encode(query)),
  answer: <A extends Reply | Answer>(answer: A): A => codec.outcome.decode(current.codec.outcome.encode(answer)) as A
})

/**
 * A current leader sets a flag that makes nodes notify clients of lost locks. Earlier releases may ignore that flag,
 * and then do not report which other locks such a client loses.
 */
const withoutNotices = (settled: ReadonlyArray<Settled>): ReadonlyArray<unknown> =>
  settled.map(({ reply, request }) => ({ request, reply: { ...reply, notices: undefined, alsoEnds: undefined } }))

/** Since 0.6.0, a node marks the end of a minimum hold for its own list of losses. No watcher receives the mark. */
const withoutKept = (event: LockEvent): object =>
  Object.fromEntries(Object.entries(event).filter(([key]) => key !== "kept"))

function* viewsOf(
  { earlier, current }: Both<Store>,
  forwarding: ReturnType<typeof forwardingOf>,
  locks: ReadonlyArray<LockName>,
  now: number
): Generator<Fact> {
  for (const lock of locks) {
    for (const _tag of ["Lock", "Explain", "History"] as const) {
      const query = { _tag, lock }
      const answer = forwarding.answer(current.answer(forwarding.query(query) as LockQuery, now))
      yield { what: `response to ${_tag} ${lock}`, earlier: earlier.answer(query, now), current: answer }
    }
  }
}

/**
 * After an upgrade, one node has loaded a snapshot of the earlier release, and another has replayed the log. Nodes
 * compare hashes of their snapshots, so a difference in any byte would raise a divergence, even if no client sees it.
 */
const wholeStateOf = (stores: Both<Store>, { load }: StateMachine): Fact => {
  const [written, current] = [snapshotOf(stores.earlier), snapshotOf(stores.current)]
  const earlier = written.equals(current) ? written : snapshotOf(load(written))
  return { what: wholeState, earlier: earlier.toString("hex"), current: current.toString("hex") }
}

export const wholeState = "bytes of the state"

/** Returns the records in both releases' snapshots, all decoded by the same release. */
function* recordsOf({ earlier, current }: Both<Store>, { read }: StateMachine, reader: string): Generator<Fact> {
  const [before, after] = [read(snapshotOf(earlier)), read(snapshotOf(current))]
  for (let at = 0; at < Math.max(before.length, after.length); at++) {
    yield { what: `state, as ${reader} release reads it`, earlier: before[at], current: after[at] }
  }
}

const snapshotOf = (store: Store): Buffer => {
  const reader = store.snapshot()
  const chunks: Array<Uint8Array> = []
  for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) chunks.push(chunk.slice())
  return Buffer.concat(chunks)
}
