/**
 * The Raft state that is not durable yet, and the messages that depend on it. The main loop adds to this queue and
 * never waits for the disk. `LogWriter.ts` writes one batch at a time; meanwhile, changes merge into the next batch.
 *
 * A vote or an acknowledgment is released only when everything that was added before it is durable (figure 2). The
 * leader's flow control limits a follower's backlog, and a leader resigns when its own backlog reaches a limit.
 */
import type { Action, HardState } from "../raft/Action.ts"
import { keepAlive } from "../raft/AppendEntriesHandler.ts"
import { type Entry, entryBytes, type LogIndex, type Position } from "../raft/Entry.ts"
import type { DiskCondition, Event } from "../raft/Event.ts"
import { isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/SnapshotMetadata.ts"
import type { LogWrite } from "../storage/LogStore.ts"
import type { Environment } from "./Environment.ts"
import type { StaleStoreDetector } from "./peers/StaleStoreDetector.ts"

export type HeldMessage = Extract<Action, { readonly _tag: "SendAfterSync" }>

/** The changes of one transaction. A received snapshot must be made durable before the log is written. */
export interface WriteBatch extends LogWrite {
  readonly install: Snapshot | null
}

/** What the node must do once a batch is durable, before it starts the next batch. */
export interface Released {
  readonly messages: ReadonlyArray<HeldMessage>
  /** The event for the Raft core. Only a leader needs one. */
  readonly persisted: Event | null
  /** Whether the election timer must restart, because a timeout cannot include the wait for this node's own disk. */
  readonly restartsTimer: boolean
}

interface Pending extends WriteBatch {
  hardState: HardState | null
  reset: Position | null
  entries: Array<Entry>
  compactTo: LogIndex | null
  peers: NonNullable<LogWrite["peers"]>
  install: Snapshot | null
  messages: Array<HeldMessage>
  persisted: Event | null
  restartsTimer: boolean
  changesHardState: boolean
  bytes: number
}

export class WriteQueue {
  /** Why the disk rejects the current batch for lack of space; null during normal operation. */
  fullReason: string | null = null
  /** Why no write is durable after the loss of a file; null during normal operation. Treated like a full disk. */
  lossReason: string | null = null
  readonly #env: Pick<Environment, "config" | "now">
  readonly #staleStores: Pick<StaleStoreDetector, "takeUnwritten">
  #writing: Pending | null = null
  #startedAtMillis = 0
  #next: Pending | null = null

  constructor(env: Pick<Environment, "config" | "now">, staleStores: Pick<StaleStoreDetector, "takeUnwritten">) {
    this.#env = env
    this.#staleStores = staleStores
  }

  /** How long the current batch has been in progress; 0 if the disk is idle. */
  get writingMillis(): number {
    return this.#writing === null ? 0 : this.#env.now() - this.#startedAtMillis
  }

  /** Why log writes are suspended; null during normal operation. */
  get stallReason(): string | null {
    return this.lossReason ?? this.fullReason
  }

  get canStart(): boolean {
    return this.#writing === null && this.#next !== null
  }

  get isInstalling(): boolean {
    return (this.#writing?.install ?? this.#next?.install ?? null) !== null
  }

  /**
   * Adapts the events of a turn to the state of the disk. While its term or vote is not durable, or its disk is
   * hung or full, a node takes no part in a new election. With slow disks, each election would otherwise be overtaken
   * by the next one before its votes were sent.
   */
  filterEvents(events: ReadonlyArray<Event>): ReadonlyArray<Event> {
    const last = this.#next ?? this.#writing
    if (last === null) return events
    const condition = this.#diskCondition(last)
    if (condition === null && this.#isHardStateDurable()) return events
    return events.flatMap((event): ReadonlyArray<Event> => {
      if (event._tag === "QuorumCheckDue" && condition !== null) {
        return [{ _tag: "DiskStalled", term: event.term, condition }, event]
      }
      if (event._tag === "ElectionTimedOut") return [{ ...event, waitsForDisk: true }]
      return event._tag === "Received" && event.message._tag === "RequestVote" && event.message.preVote ? [] : [event]
    })
  }

  #diskCondition({ bytes }: Pending): DiskCondition | null {
    if (this.stallReason !== null || bytes >= backlogBytesMax) return "full"
    return this.writingMillis < Math.max(hungMillis, this.#env.config.timings.electionMillisMax) ? null : "hung"
  }

  /** Adds the actions that led to `state`. Returns the messages that need not wait. */
  add(state: RaftState, actions: ReadonlyArray<Action>): ReadonlyArray<HeldMessage> {
    const ready: Array<HeldMessage> = []
    let held: HeldMessage | null = null
    for (const action of actions) {
      if (action._tag !== "SendAfterSync") this.#merge(state, action)
      else if (this.#hold(action)) held = action
      else ready.push(action)
    }
    // Without any response, the leader would take a slow quorum for a lost one. A full disk does count as lost.
    const isLate = held !== null && this.writingMillis >= this.#env.config.timings.heartbeatMillis
    if (isLate && this.stallReason === null && this.#isHardStateDurable() && held!.to === leaderOf(state)) {
      const message = keepAlive(held!.message)
      if (message !== null) ready.push({ _tag: "SendAfterSync", to: held!.to, message })
    }
    return ready
  }

  /** Adds a write that changes nothing, in order to measure an idle disk. */
  probe(hardState: HardState): void {
    if (this.#writing === null && this.#next === null) this.#open().hardState = hardState
  }

  /** Makes sure that there is a next batch, even if it is empty. */
  requestBatch(): void {
    this.#open()
  }

  /** Starts the next batch. Requires `canStart`. */
  start(): WriteBatch {
    const batch = this.#next!
    batch.peers = this.#staleStores.takeUnwritten()
    this.#writing = batch
    this.#startedAtMillis = this.#env.now()
    this.#next = null
    return batch
  }

  /** Records that the current batch is durable. */
  finish(): Released {
    const batch = this.#writing!
    this.#writing = null
    return batch
  }

  #isHardStateDurable(): boolean {
    return !this.#writing?.changesHardState && !this.#next?.changesHardState
  }

  #hold(message: HeldMessage): boolean {
    const messages = (this.#next ?? this.#writing)?.messages
    // Raft tolerates lost messages, and a later response includes what an earlier one acknowledged.
    if (messages !== undefined && messages.push(message) > heldMessagesMax) messages.shift()
    return messages !== undefined
  }

  #merge(state: RaftState, action: Action): void {
    switch (action._tag) {
      case "PersistHardState":
        return mergeHardState(this.#open(), action.hardState)
      case "PersistEntries": {
        const batch = this.#open()
        const from = action.entries[0]!.index
        while (batch.entries.length > 0 && batch.entries.at(-1)!.index >= from) batch.entries.pop()
        for (const entry of action.entries) {
          batch.entries.push(entry)
          batch.bytes += entryBytes(entry)
        }
        const { index, term } = action.entries.at(-1)!
        batch.persisted = isLeading(state) ? { _tag: "Persisted", term, index } : null
        return
      }
      case "InstallSnapshot": {
        const batch = this.#open()
        batch.install = action.snapshot
        if (action.keepsLog) return
        // The log lacks the snapshot's last entry, so it restarts after that entry (figure 13, step 7).
        const { index, term, time } = action.snapshot
        batch.reset = { index, term, time }
        batch.entries = []
        return
      }
      case "CompactLog":
        this.#open().compactTo = action.to
    }
  }

  #open(): Pending {
    return this.#next ??= {
      hardState: null,
      reset: null,
      entries: [],
      compactTo: null,
      peers: noMarks,
      install: null,
      messages: [],
      persisted: null,
      restartsTimer: false,
      changesHardState: false,
      bytes: 0
    }
  }
}

const mergeHardState = (batch: Pending, hardState: HardState): void => {
  batch.hardState = hardState
  batch.changesHardState = true
  batch.restartsTimer ||= hardState.votedFor !== null
  // The new term's leader may replace entries of this batch, which then never reach the disk.
  batch.messages = batch.messages.filter(({ message }) => message.term >= hardState.term)
}

const noMarks: Pending["peers"] = new Map()

/** A write that takes this long, and longer than the election timeout, means that the disk is hung. */
const hungMillis = 5_000

/** A batch of this size counts as a full disk. The followers could otherwise commit without limit. */
const backlogBytesMax = 64 * 1024 * 1024

const heldMessagesMax = 1_024
