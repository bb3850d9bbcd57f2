/**
 * Sends a leader's AppendEntries to its followers. The Raft core decides what to send; this module decides when.
 *
 * Unless a connection is congested, the main loop writes messages immediately. Identical messages are encoded once.
 * If a connection is congested, the follower's own fiber sends the backlog as the connection drains, one frame at a
 * time. Votes and responses therefore never wait behind the backlog, which is discarded when the leader steps down.
 */
import { Effect, Queue, Scope } from "effect"
import type { NodeId } from "../../raft/Membership.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { PeerMessage } from "../../transport/PeerMessage.ts"
import type { Links } from "../../transport/Transport.ts"
import type { Fibers } from "../Environment.ts"

export interface Replicators {
  readonly has: (to: NodeId) => boolean
  /** Sends each follower its messages, in order. Returns whether any message had to be queued. */
  readonly replicate: (messages: ReadonlyMap<NodeId, ReadonlyArray<RaftMessage>>) => boolean
  /** Starts a replicator for each new follower, and stops the replicators of former followers. */
  readonly update: (state: RaftState) => Effect.Effect<void>
}

type Connections = Pick<Links, "send" | "write">

/** Creates the leader's replicators. Their fibers are interrupted when the scope closes. */
export const make = Effect.fnUntraced(function*(
  fibers: Fibers,
  links: Connections
): Effect.fn.Return<Replicators, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const replicators = new Map<NodeId, Replicator>()
  const reconcile = Effect.fnUntraced(function*(followers: ReadonlyMap<NodeId, unknown>) {
    for (const id of followers.keys()) {
      if (!replicators.has(id)) replicators.set(id, yield* Scope.provide(forkReplicator(fibers, links, id), scope))
    }
    for (const [id, replicator] of replicators) {
      if (followers.has(id)) continue
      replicators.delete(id)
      yield* replicator.stop
    }
  })
  return {
    has: (to) => replicators.has(to),
    replicate: (messages) => replicate(links, replicators, messages),
    update: ({ role }) =>
      role._tag !== "Leader" || haveSameKeys(role.progress, replicators) ? Effect.void : reconcile(role.progress)
  }
})

const haveSameKeys = (left: ReadonlyMap<NodeId, unknown>, right: ReadonlyMap<NodeId, unknown>): boolean =>
  left.size === right.size && [...left.keys()].every((id) => right.has(id))

const replicate = (
  links: Connections,
  replicators: ReadonlyMap<NodeId, Replicator>,
  messages: ReadonlyMap<NodeId, ReadonlyArray<RaftMessage>>
): boolean => {
  const groups: Array<Group> = []
  let isQueued = false
  const enqueue = (to: NodeId, batch: ReadonlyArray<RaftMessage>) => {
    replicators.get(to)!.enqueue(batch)
    isQueued = true
  }
  for (const [to, batch] of messages) {
    const replicator = replicators.get(to)
    if (replicator?.isBusy()) enqueue(to, batch)
    else if (replicator !== undefined) addToGroup(groups, to, batch)
  }
  for (const group of groups) {
    let { messages: unsent, to: ready } = group
    while (unsent.length > 0 && ready.length > 0) {
      const frame = firstFrame(unsent)
      const congested = links.write(ready, frame.map(wrap))
      for (const to of congested) enqueue(to, unsent)
      if (congested.length > 0) ready = ready.filter((to) => !congested.includes(to))
      unsent = unsent.slice(frame.length)
    }
  }
  return isQueued
}

/**
 * Returns the first messages, of which at most one has entries. A follower decodes only complete frames, so a frame
 * with several such messages would defeat the limit on their size.
 */
const firstFrame = (messages: ReadonlyArray<RaftMessage>): ReadonlyArray<RaftMessage> => {
  const first = messages.findIndex(hasEntries)
  const second = messages.findIndex((message, at) => at > first && hasEntries(message))
  return second === -1 ? messages : messages.slice(0, second)
}

const hasEntries = (message: RaftMessage): boolean => message._tag === "AppendEntries" && message.entries.length > 0

const wrap = (message: RaftMessage): PeerMessage => ({ _tag: "Raft", message })

interface Group {
  readonly to: Array<NodeId>
  readonly messages: ReadonlyArray<RaftMessage>
}

/** Groups the followers that receive identical messages, as all up-to-date followers do. */
const addToGroup = (groups: Array<Group>, to: NodeId, messages: ReadonlyArray<RaftMessage>): void => {
  const group = groups.find((group) => areIdentical(group.messages, messages))
  if (group) group.to.push(to)
  else groups.push({ to: [to], messages })
}

const areIdentical = (left: ReadonlyArray<RaftMessage>, right: ReadonlyArray<RaftMessage>): boolean =>
  left.length === right.length && left.every((message, at) => isIdentical(message, right[at]!))

/**
 * Whether two AppendEntries are identical. The entries themselves are not compared: both messages come from the same
 * version of the log, so equal positions and lengths imply equal entries.
 */
const isIdentical = (left: RaftMessage, right: RaftMessage): boolean =>
  left._tag === "AppendEntries" && right._tag === "AppendEntries" &&
  left.prevLogIndex === right.prevLogIndex && left.prevLogTerm === right.prevLogTerm &&
  left.entries.length === right.entries.length && left.term === right.term &&
  left.leaderCommit === right.leaderCommit && left.round === right.round

interface Replicator {
  /** Whether a message is queued or being sent. Later messages must then be queued too, to preserve the order. */
  readonly isBusy: () => boolean
  readonly enqueue: (messages: ReadonlyArray<RaftMessage>) => void
  readonly stop: Effect.Effect<unknown>
}

/**
 * The backlog is bounded: the core limits the entries in flight to a follower, and consecutive heartbeats replace each
 * other. Entries are never dropped in favor of heartbeats, or the leader would have to probe the follower repeatedly.
 */
const forkReplicator = Effect.fnUntraced(function*(
  fibers: Fibers,
  links: Connections,
  to: NodeId
): Effect.fn.Return<Replicator, never, Scope.Scope> {
  const wakeups = yield* Queue.sliding<void>(1)
  const backlog: Array<RaftMessage> = []
  let isBusy = false
  const sendBacklog = Effect.gen(function*() {
    while (backlog.length > 0) yield* links.send(to, backlog.splice(0, firstFrame(backlog).length).map(wrap))
    isBusy = false
  })
  yield* fibers.forkScoped(Queue.take(wakeups).pipe(Effect.andThen(sendBacklog), Effect.forever))
  return {
    isBusy: () => isBusy,
    enqueue: (messages) => {
      isBusy = true
      for (const message of messages) {
        const last = backlog.at(-1)
        if (last !== undefined && supersedes(message, last)) backlog[backlog.length - 1] = message
        else backlog.push(message)
      }
      Queue.offerUnsafe(wakeups, undefined)
    },
    stop: Queue.shutdown(wakeups)
  }
})

/**
 * Whether a later heartbeat makes an earlier heartbeat redundant. The same log position is enough, because the
 * ReadIndex round and the commit index never decrease.
 */
const supersedes = (later: RaftMessage, earlier: RaftMessage): boolean =>
  later._tag === "AppendEntries" && earlier._tag === "AppendEntries" &&
  later.entries.length === 0 && earlier.entries.length === 0 &&
  later.term === earlier.term && later.prevLogIndex === earlier.prevLogIndex
