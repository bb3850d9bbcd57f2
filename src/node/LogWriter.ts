/**
 * Writes Raft state changes to the log store, and syncs them either immediately or in the background.
 *
 * While the disk is full, the main loop blocks here and the node acknowledges nothing. Any other failure stops the
 * node, because a failed fsync must not be retried.
 */
import { Effect, Queue } from "effect"
import type { Event } from "../raft/Event.ts"
import type { LogStore, LogStoreError, LogWrite } from "../storage/LogStore.ts"
import type { Environment } from "./Environment.ts"
import type { LeaderTracker } from "./LeaderTracker.ts"

interface Dependencies {
  readonly env: Environment
  readonly inbox: Queue.Enqueue<Event, LogStoreError>
  readonly leaderTracker: Pick<LeaderTracker, "markLeaderless">
  readonly logStore: LogStore["Service"]
}

export class LogWriter {
  readonly #deps: Dependencies
  #stallReason: string | null = null
  #syncsInFlight = 0
  readonly #recentMillis: Array<number> = []

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Why log writes are suspended; null during normal operation. */
  get stallReason(): string | null {
    return this.#stallReason
  }

  /** How long a write takes to become durable: the typical recent time, or longer while a write is overdue. */
  get syncMillis(): number {
    return this.#recentMillis.toSorted((a, b) => a - b)[(this.#recentMillis.length - 1) >> 1] ?? 0
  }

  get canSyncLater(): boolean {
    return this.#syncsInFlight < syncsInFlightMax
  }

  /** Writes to the log store and waits until the write is durable. */
  write(write: LogWrite): Effect.Effect<void, LogStoreError> {
    return Effect.suspend(() => {
      const startedAt = this.#deps.env.now()
      return Effect.matchEffect(this.#deps.logStore.write(write), {
        onSuccess: () => {
          this.#measure(write, startedAt)
          return this.#stallReason === null ? Effect.void : this.#resume()
        },
        onFailure: (error) => error.reason === "full" ? this.#retryWhenFull(write, error) : Effect.fail(error)
      })
    })
  }

  /**
   * Writes to the log store and, if the store supports it, syncs in the background. Returns true if the sync runs in
   * the background; `Persisted` is then enqueued when the sync completes.
   */
  writeAndSyncLater(write: LogWrite): Effect.Effect<boolean, LogStoreError> {
    return Effect.suspend(() => {
      const startedAt = this.#deps.env.now()
      return Effect.matchEffect(this.#deps.logStore.begin(write), {
        onSuccess: (sync) => {
          if (sync !== null) return Effect.as(this.#forkSync(write, sync, startedAt), true)
          this.#measure(write, startedAt)
          return Effect.succeed(false)
        },
        onFailure: (error) =>
          error.reason === "full" ? Effect.as(this.#retryWhenFull(write, error), false) : Effect.fail(error)
      })
    })
  }

  #forkSync(write: LogWrite, sync: Effect.Effect<void, LogStoreError>, startedAt: number): Effect.Effect<void> {
    const { env, inbox } = this.#deps
    const { index, term } = write.entries.at(-1)!
    this.#syncsInFlight += 1
    const reported = sync.pipe(
      Effect.onExit(() => Effect.sync(() => void (this.#syncsInFlight -= 1))),
      Effect.matchEffect({
        onSuccess: () => {
          this.#measure(write, startedAt)
          return Queue.offer(inbox, { _tag: "Persisted", term, index })
        },
        onFailure: (error) => Queue.fail(inbox, error)
      })
    )
    // The fiber outlives the current role, so a failure is always reported.
    return env.fibers.run(`sync ${term}/${index}`, reported)
  }

  #measure({ entries }: LogWrite, startedAt: number): void {
    const { metrics, now, traces } = this.#deps.env
    const millis = now() - startedAt
    if (this.#recentMillis.push(millis) > 5) this.#recentMillis.shift()
    metrics.appendSeconds.observe(millis / 1000)
    traces?.persisted(entries, millis)
  }

  #retryWhenFull(write: LogWrite, { message }: LogStoreError): Effect.Effect<void, LogStoreError> {
    return this.#stall(message).pipe(Effect.andThen(Effect.sleep("500 millis")), Effect.andThen(this.write(write)))
  }

  #stall(reason: string): Effect.Effect<void> {
    if (this.#stallReason !== null) return Effect.void
    this.#stallReason = reason
    this.#deps.leaderTracker.markLeaderless()
    return Effect.annotateLogs(Effect.logError("the disk is full; writes are suspended"), { reason })
  }

  #resume(): Effect.Effect<void> {
    this.#stallReason = null
    return Effect.logInfo("disk space is available again; writes have resumed")
  }
}

/**
 * The limit on unfinished background syncs. If the leader's disk hangs, the leader soon reaches this limit and blocks,
 * and another node takes over.
 */
const syncsInFlightMax = 8
