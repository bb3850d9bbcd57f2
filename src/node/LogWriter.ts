/**
 * The fiber that writes the batches of the write queue to the stores, and sends the messages that waited for them. The
 * fiber outlives every role, so that a failure is always reported.
 *
 * While the disk is full, the write is retried. A corrupt or deleted log is rewritten from memory. Any other failure
 * stops the node, because a failed sync must not be retried. A slow disk never stops the node.
 */
import { Effect, Queue } from "effect"
import type { Event } from "../raft/Event.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { hardStateOf, type RaftState } from "../raft/RaftState.ts"
import { isRecoverable, type LogStore, type LogStoreError, type LogWrite } from "../storage/LogStore.ts"
import type { SnapshotStoreError } from "../storage/SnapshotStore.ts"
import type { Environment } from "./Environment.ts"
import type { Corruptions } from "./integrity/Corruptions.ts"
import type { LostFiles } from "./integrity/LostFiles.ts"
import type { Outbox } from "./peers/Outbox.ts"
import type { StaleStoreDetector } from "./peers/StaleStoreDetector.ts"
import type { SnapshotFetcher } from "./snapshots/SnapshotFetcher.ts"
import type { ElectionTimer } from "./time/ElectionTimer.ts"
import type { WriteBatch, WriteQueue } from "./WriteQueue.ts"

interface Dependencies {
  readonly corruptions: Pick<Corruptions, "repair">
  readonly electionTimer: Pick<ElectionTimer, "reset">
  readonly env: Environment
  readonly inbox: Queue.Enqueue<Event>
  readonly logStore: Pick<LogStore["Service"], "write">
  readonly lostFiles: LostFiles
  readonly outbox: Pick<Outbox, "flush" | "post">
  readonly snapshotFetcher: Pick<SnapshotFetcher, "persist" | "release">
  readonly staleStores: Pick<StaleStoreDetector, "marks">
  readonly state: () => RaftState
  readonly writes: WriteQueue
}

export type StoreError = LogStoreError | SnapshotStoreError

type OnRewritten = (outcome: Effect.Effect<void, LogStoreError>) => void

export class LogWriter {
  readonly #deps: Dependencies
  /** The durations of the last three writes. Their median ignores a single outlier. */
  readonly #recentMillis = [0, 0, 0]
  #count = 0
  /** Set if the next batch must rewrite the log. */
  #onRewritten: OnRewritten | null = null
  #resume: ((effect: Effect.Effect<void>) => void) | null = null
  readonly #nextBatch = Effect.callback<void>((resume) => void (this.#resume = resume))

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Why log writes are suspended; null during normal operation. */
  get stallReason(): string | null {
    return this.#deps.writes.stallReason
  }

  /** How long a write takes to become durable: the typical recent time, or longer while a write is overdue. */
  get syncMillis(): number {
    return Math.max(this.#recentMillis.toSorted((a, b) => a - b)[1]!, this.#deps.writes.writingMillis)
  }

  /** Starts the next batch immediately, if the fiber is idle. */
  wake(): void {
    const resume = this.#resume
    if (resume === null || !this.#deps.writes.canStart) return
    this.#resume = null
    resume(Effect.void)
  }

  /** Rewrites the whole log with the next batch. After a recoverable failure, the old log stays in use. */
  rewrite(): Effect.Effect<void, LogStoreError> {
    return Effect.callback((resume) => {
      this.#onRewritten = resume
      this.#deps.writes.requestBatch()
      this.wake()
    })
  }

  /** Writes batches until a store fails. */
  run(): Effect.Effect<never, StoreError> {
    const { lostFiles, snapshotFetcher, state, writes } = this.#deps
    return Effect.gen({ self: this }, function*() {
      while (true) {
        while (!writes.canStart) yield* this.#isSlow() ? this.#nextBatchOrProbe() : this.#nextBatch
        // A new batch contains every change that is not durable yet, so it leads to exactly this state.
        const [batch, after, onRewritten] = [writes.start(), state(), this.#onRewritten]
        this.#onRewritten = null
        if (batch.install !== null) {
          yield* snapshotFetcher.persist(batch.install).pipe(Effect.catch((error) => lostFiles.installFailed(error)))
        }
        // A rewrite would hide the loss of the log, although the snapshot may be lost too.
        if (onRewritten !== null) yield* lostFiles.check()
        yield* onRewritten === null ? this.#write(batch, after) : this.#rewrite(batch, after, onRewritten)
        this.#measure(batch)
        if (writes.lossReason !== null) yield* lostFiles.repair(this.#whole(after), () => state().snapshot !== null)
        if (batch.install !== null) snapshotFetcher.release()
        yield* this.#release()
      }
    })
  }

  #isSlow(): boolean {
    return Math.max(...this.#recentMillis) >= slowMillis
  }

  /** An idle cluster writes nothing, so without a probe, a disk that has recovered would be reported as slow. */
  #nextBatchOrProbe(): Effect.Effect<void> {
    const { state, writes } = this.#deps
    const probe = Effect.sync(() => {
      this.#resume = null
      writes.probe(hardStateOf(state()))
    })
    return Effect.timeoutOrElse(this.#nextBatch, { duration: probeMillis, orElse: () => probe })
  }

  #write(batch: LogWrite, after: RaftState): Effect.Effect<void, LogStoreError> {
    return this.#deps.logStore.write(batch).pipe(Effect.catch((error) => this.#recover(batch, after, error)))
  }

  #recover(batch: LogWrite, after: RaftState, error: LogStoreError): Effect.Effect<void, LogStoreError> {
    if (error.reason === "corrupt" && !batch.isRewrite) return this.#repair(after, error)
    if (error.reason !== "full") return this.#deps.lostFiles.failUnlessLost(error)
    return this.#retryWhenFull(batch, error).pipe(Effect.catch((next) => this.#recover(batch, after, next)))
  }

  #repair(after: RaftState, { detail, message }: LogStoreError): Effect.Effect<void, LogStoreError> {
    const { corruptions, lostFiles } = this.#deps
    return Effect.flatMap(
      lostFiles.check(),
      (isLost) =>
        isLost ? Effect.void : corruptions.repair("log", detail ?? message, this.#write(this.#whole(after), after))
    )
  }

  /** Writes the whole log instead of the batch. If the new file cannot be written, writes only the batch. */
  #rewrite(batch: WriteBatch, after: RaftState, onRewritten: OnRewritten): Effect.Effect<void, LogStoreError> {
    return this.#deps.logStore.write(this.#whole(after)).pipe(
      Effect.onExit((exit) => Effect.sync(() => onRewritten(exit))),
      Effect.catch((error) =>
        isRecoverable(error.reason) ? this.#write(batch, after) : this.#deps.lostFiles.failUnlessLost(error)
      )
    )
  }

  #whole(state: RaftState): LogWrite {
    const { log } = state
    const entries = RaftLog.slice(log, log.start.index, log.lastIndex)
    const peers = this.#deps.staleStores.marks
    return { hardState: hardStateOf(state), reset: log.start, entries, peers, isRewrite: true }
  }

  #retryWhenFull(batch: LogWrite, { message: reason }: LogStoreError): Effect.Effect<void, LogStoreError> {
    const { logStore, writes } = this.#deps
    return Effect.gen(function*() {
      writes.fullReason = reason
      yield* Effect.annotateLogs(Effect.logError("the disk is full; writes are suspended"), { reason })
      const attempt = Effect.andThen(Effect.sleep(retryMillis), () => logStore.write(batch))
      const retried = Effect.retry(attempt, { while: (error) => error.reason === "full" })
      yield* Effect.ensuring(retried, Effect.sync(() => void (writes.fullReason = null)))
      yield* Effect.logInfo("disk space is available again; writes have resumed")
    })
  }

  #measure({ entries }: WriteBatch): void {
    const { env: { metrics, traces }, writes: { writingMillis } } = this.#deps
    this.#recentMillis[this.#count++ % this.#recentMillis.length] = writingMillis
    metrics.appendSeconds.observe(writingMillis / 1000)
    traces?.persisted(entries, writingMillis)
  }

  #release(): Effect.Effect<unknown> {
    const { electionTimer, inbox, outbox, state, writes } = this.#deps
    const { messages, persisted, restartsTimer } = writes.finish()
    if (restartsTimer) {
      electionTimer.reset(state(), { _tag: "ArmElectionTimer", arming: state().arming, after: "timeout" })
    }
    for (const { message, to } of messages) outbox.post(to, { _tag: "Raft", message })
    const sent = messages.length === 0 ? Effect.void : outbox.flush()
    if (persisted === null || Queue.offerUnsafe(inbox, persisted)) return sent
    return Effect.andThen(sent, Queue.offer(inbox, persisted))
  }
}

const retryMillis = 500

/** After a write of `slowMillis` or more, an idle disk is measured again every `probeMillis`. */
const [slowMillis, probeMillis] = [50, 1_000]
