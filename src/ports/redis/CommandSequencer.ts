/**
 * Runs the commands of one connection in order. Commands that arrive during a commit wait, and then share the next one.
 *
 * Only one request is in flight at a time. Submitting requests in order would not be enough, because a request that is
 * resent after a leader change or a reconnect can reach the log after a later one.
 */
import { Cause, Deferred, Effect } from "effect"
import { type Pacer, requestSteps } from "../CpuPacer.ts"
import type { BatchQuota } from "./BatchQuota.ts"
import { type CommandDispatcher, type Prepared, sizeOf } from "./CommandDispatcher.ts"
import { requiresFailover } from "./Errors.ts"
import { type Pushes, RedisError, type Reply } from "./Reply.ts"
import { type Command, oversized } from "./Resp.ts"
import type { CommandTurn } from "./Transaction.ts"

export const batchCommandsMax = 256

/** The estimated memory of a waiting command, without its words. */
const entryBytes = 64

export type Replies = ReadonlyArray<Reply | Pushes>

export interface SequencerOptions {
  readonly dispatcher: Pick<CommandDispatcher, "execute" | "executeBatch" | "prepare">
  readonly pacer: Pacer
  readonly batchQuota: BatchQuota
  /** Called with the replies to the oldest commands, in order. */
  readonly onReplies: (replies: Replies) => void
  /** Called if the client should use another node, after the commands that failed have been answered. */
  readonly onFailover: () => void
}

interface Entry {
  readonly command: Command
  readonly bytes: number
  /** Undefined until the command is prepared, and null if it must run alone. */
  prepared?: Prepared | null
}

export class CommandSequencer {
  readonly #options: SequencerOptions
  /** The commands that have no reply yet, including the running ones. */
  readonly #entries: Array<Entry> = []
  #bytes = 0
  #isRunning = false
  #isInputOver = false
  #isStopped = false
  /** Completes when a command arrives or the input ends. Created on demand. */
  #arrival: Deferred.Deferred<void> | null = null
  /** Completes when commands have been answered or the sequencer becomes idle. Created on demand. */
  #progress: Deferred.Deferred<void> | null = null

  constructor(options: SequencerOptions) {
    this.#options = options
  }

  /** The estimated memory of the commands that have no reply yet. */
  get bytes(): number {
    return this.#bytes
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Queues a command. Call `run` afterwards. */
  add(command: Command): void {
    const bytes = entryBytes + (command === oversized ? 0 : sizeOf(command))
    this.#entries.push({ command, bytes })
    this.#bytes += bytes
    this.#notifyArrival()
  }

  /** Discards the commands that have not started. The running ones still complete. */
  stop(): void {
    this.#isStopped = true
  }

  /** Waits until at least one command has been answered, or none is running. */
  readonly awaitProgress: Effect.Effect<void> = Effect.suspend(() =>
    this.#isRunning ? Deferred.await(this.#progress ??= Deferred.makeUnsafe()) : Effect.void
  )

  /** Ends the input, and waits until the queued commands have completed. */
  readonly finish: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    this.#isInputOver = true
    this.#notifyArrival()
    yield* this.run
    while (this.#isRunning) yield* this.awaitProgress
  })

  /** Executes commands until none is left. Returns immediately if another fiber is doing so. */
  readonly run: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#isRunning) return Effect.void
    this.#isRunning = true
    return this.#drain()
  })

  readonly #drain = Effect.fnUntraced(function*(this: CommandSequencer) {
    for (let limit = batchCommandsMax; this.#entries.length > 0;) {
      yield* this.#options.pacer.admit
      if (this.#isStopped) break
      let started = 1
      const execution = Effect.suspend(() => {
        const batch = this.#prepare(Math.min(limit, this.#options.batchQuota.nextBatchMax))
        started = Math.max(1, batch.length)
        return this.#execute(batch)
      })
      const replies = yield* Effect.catchCause(execution, (cause) => logDefect(cause, started))
      // A batch that ends early is planned again. Smaller batches keep that work linear if it happens repeatedly.
      const isCutShort = replies.length < started
      limit = Math.min(batchCommandsMax, isCutShort ? 2 * replies.length : 4 * limit)
      this.#complete(replies)
    }
    this.#isRunning = false
    this.#notifyProgress()
  })

  /** Prepares the oldest commands, up to the first one that must run alone. */
  #prepare(limit: number): ReadonlyArray<Prepared> {
    const { dispatcher, pacer } = this.#options
    const batch: Array<Prepared> = []
    for (const entry of this.#entries) {
      if (batch.length === limit) break
      if (entry.prepared === undefined) {
        pacer.charge(requestSteps)
        entry.prepared = dispatcher.prepare(entry.command)
      }
      if (entry.prepared === null) break
      batch.push(entry.prepared)
    }
    return batch
  }

  #execute(batch: ReadonlyArray<Prepared>): Effect.Effect<Replies> {
    const { batchQuota, dispatcher } = this.#options
    if (batch.length === 0) {
      return Effect.map(dispatcher.execute(this.#entries[0]!.command, this.#turn), (reply) => [reply])
    }
    const replies = dispatcher.executeBatch(batch, this.#turn)
    // A single command may wait in a lock's queue, where it does not occupy the window.
    if (batch.length === 1) return replies
    batchQuota.retain(batch.length)
    return Effect.ensuring(replies, Effect.sync(() => batchQuota.release(batch.length)))
  }

  readonly #turn: CommandTurn = {
    isAlone: () => this.#entries.length === 1 && !this.#isInputOver,
    awaitSuccessor: Effect.suspend(() =>
      this.#turn.isAlone() ? Deferred.await(this.#arrival ??= Deferred.makeUnsafe()) : Effect.void
    )
  }

  #complete(replies: Replies): void {
    for (const { bytes } of this.#entries.splice(0, replies.length)) this.#bytes -= bytes
    this.#options.onReplies(replies)
    if (replies.some(requiresFailover)) this.#options.onFailover()
    this.#notifyProgress()
  }

  #notifyArrival(): void {
    const arrival = this.#arrival
    this.#arrival = null
    if (arrival !== null) Deferred.doneUnsafe(arrival, Effect.void)
  }

  #notifyProgress(): void {
    const progress = this.#progress
    this.#progress = null
    if (progress !== null) Deferred.doneUnsafe(progress, Effect.void)
  }
}

const logDefect = (cause: Cause.Cause<never>, commandCount: number): Effect.Effect<Replies> =>
  Cause.hasInterruptsOnly(cause)
    ? Effect.failCause(cause)
    : Effect.as(
      Effect.logError("Internal error in a Redis command", cause),
      Array.from({ length: commandCount }, () => internalError)
    )

const internalError = new RedisError("UNCERTAIN Internal error in Holdfast: see the node's log.")
