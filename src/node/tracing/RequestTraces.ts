/**
 * Records the spans of traced requests on one node: forwarding to the leader, then the proposal, the log append,
 * replication, application and the grant. The node reports each step; this module only observes.
 *
 * The number of traced requests is bounded. Above the limit, requests have fewer spans.
 */
import type { Tracer } from "effect"
import type { Settled } from "../../lock/LockReply.ts"
import type { Entry, LogIndex, Term } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Command } from "../Command.ts"
import type { Outcome, Pending } from "../requests/PendingRequests.ts"
import { commandNames, type Interruption, noResponseNames, responseNames } from "./SpanAttributeValues.ts"
import { type Attributes, traceparentOf, type Tracing } from "./Tracing.ts"

/** The trace of one request. */
export interface RequestTrace {
  /** The caller's span, which is the parent of the request's spans. */
  readonly parent: Tracer.AnySpan
  /** The forwarding span or, on the leader, the span that covers all work on the request. */
  open: Tracer.Span | null
  /** When the entry was applied, which is when a queued acquire starts to wait. */
  appliedAt: bigint | null
}

interface TracedEntry {
  readonly proposedAt: bigint
  readonly spans: ReadonlyArray<Tracer.Span>
  readonly traces: ReadonlyArray<RequestTrace>
  /** The followers that have persisted the entry. */
  readonly acknowledged: Set<NodeId>
  /** Whether the leader has persisted the entry, which may happen after the followers have. */
  isPersisted: boolean
}

/** The maximum number of traced entries awaiting acknowledgments. Such entries accumulate while a follower is down. */
const entriesMax = 1_024

export class RequestTraces {
  readonly #tracing: Tracing
  readonly #entries = new Map<LogIndex, TracedEntry>()

  constructor(tracing: Tracing) {
    this.#tracing = tracing
  }

  now(): bigint {
    return this.#tracing.now()
  }

  /** Starts the trace of a request under the given parent span. Returns undefined if the parent is not sampled. */
  of(parent: Tracer.AnySpan | null | undefined): RequestTrace | undefined {
    return parent?.sampled === true ? { parent, open: null, appliedAt: null } : undefined
  }

  /** Starts the forwarding span. Returns the `traceparent` to send to the leader. */
  forwarded(trace: RequestTrace, leader: NodeId): string | undefined {
    this.ended(trace, "sent again")
    trace.open = this.#tracing.begin("raft.forward", {
      parent: trace.parent,
      kind: "client",
      attributes: { "holdfast.node": leader }
    })
    return trace.open === null ? undefined : traceparentOf(trace.open)
  }

  /** Starts a proposal span for each traced command of a new entry. */
  proposed(index: LogIndex, term: Term, commands: ReadonlyArray<Command>, pendingOf: PendingOf): void {
    const traces: Array<RequestTrace> = []
    const proposedAt = this.now()
    for (const command of commands) {
      const pending = command._tag === "Tick" ? undefined : pendingOf(command.request)
      if (pending?.trace === undefined) continue
      const { origin, trace } = pending
      const attributes = { "holdfast.term": term, "holdfast.index": index, ...attributesOf(command) }
      this.ended(trace, "sent again")
      trace.open = this.#tracing.begin("raft.propose", {
        parent: trace.parent,
        kind: origin === null ? "internal" : "server",
        attributes,
        since: proposedAt
      })
      traces.push(trace)
    }
    if (traces.length === 0) return
    const [oldest] = this.#entries.keys()
    if (this.#entries.size >= entriesMax && oldest !== undefined) this.#entries.delete(oldest)
    const spans = traces.flatMap(({ open }) => open ?? [])
    this.#entries.set(index, { proposedAt, spans, traces, acknowledged: new Set(), isPersisted: false })
  }

  /** Records that writing and syncing the entries took `millis`. */
  persisted(entries: ReadonlyArray<Entry>, millis: number): void {
    const since = this.now() - BigInt(Math.round(millis * 1e6))
    for (const { index } of entries) {
      const entry = this.#entries.get(index)
      if (entry === undefined) continue
      entry.isPersisted = true
      this.#add(entry, "raft.append", since, { "holdfast.entries": entries.length })
    }
  }

  /** Records a replication span for each newly acknowledged entry. */
  acknowledged({ role }: RaftState): void {
    if (this.#entries.size === 0 || role._tag !== "Leader") return
    for (const [index, entry] of this.#entries) {
      for (const [node, { matchIndex }] of role.progress) {
        if (matchIndex < index || entry.acknowledged.has(node)) continue
        entry.acknowledged.add(node)
        this.#add(entry, "raft.replicate", entry.proposedAt, { "holdfast.node": node })
      }
      const isFullyReplicated = entry.isPersisted && entry.acknowledged.size === role.progress.size
      if (isFullyReplicated && entry.traces[0]?.appliedAt !== null) this.#entries.delete(index)
    }
  }

  /**
   * Records the span for applying an entry, starting at `since`. The `settled` list has the requests that the entry
   * completed, including waiters from earlier entries.
   */
  applied(index: LogIndex, since: bigint, settled: ReadonlyArray<Settled>, pendingOf: PendingOf): void {
    const entry = this.#entries.get(index)
    const now = this.now()
    this.#add(entry, "lock.apply", since, {})
    for (const trace of entry?.traces ?? []) trace.appliedAt = now
    for (const { reply, request } of settled) {
      const trace = pendingOf(request)?.trace
      if (reply._tag !== "Granted" || !trace?.open) continue
      const granted = this.#tracing.begin("lock.grant", { parent: trace.open, since: trace.appliedAt ?? now })
      if (granted) this.#tracing.end(granted, { "holdfast.token": reply.token })
    }
  }

  /** Ends the open span of a request with its outcome. */
  settled(trace: RequestTrace, outcome: Outcome): void {
    if ("reply" in outcome) this.#end(trace, responseNames[outcome.reply._tag])
    else this.#end(trace, noResponseNames[outcome.failure], noResponseNames[outcome.failure])
  }

  /** Ends the open span of a request that has no outcome yet. */
  ended(trace: RequestTrace | undefined, reason: Interruption): void {
    this.#end(trace, noResponseNames[reason])
  }

  /** Ends the spans of forwarded requests when this node steps down. Their senders retry with the next leader. */
  deposed(forwarded: Iterable<Pending>): void {
    this.#entries.clear()
    for (const { trace } of forwarded) this.ended(trace, "not-leader")
  }

  #end(trace: RequestTrace | undefined, outcome: string, failure?: string): void {
    if (!trace?.open) return
    this.#tracing.end(trace.open, { "holdfast.outcome": outcome }, failure)
    trace.open = null
  }

  #add(entry: TracedEntry | undefined, name: string, since: bigint, attributes: Attributes): void {
    for (const parent of entry?.spans ?? []) {
      const span = this.#tracing.begin(name, { parent, attributes, since })
      if (span) this.#tracing.end(span)
    }
  }
}

type PendingOf = (request: string) => Pending | undefined

const attributesOf = (command: Command): Attributes =>
  "lock" in command
    ? { "holdfast.command": commandNames[command._tag], "holdfast.lock": command.lock }
    : { "holdfast.command": commandNames[command._tag] }
