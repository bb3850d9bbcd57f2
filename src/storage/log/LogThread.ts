/**
 * The main thread's handle to the log thread, which performs all I/O on an open log. A slow or hung disk therefore
 * blocks only that thread.
 *
 * Closing the log checkpoints it, unless a request has failed: after a failed sync, nothing more is written.
 */
import { Deferred, Effect } from "effect"
import type { DatabaseSync } from "node:sqlite"
import { Worker } from "node:worker_threads"
import type { StoreId } from "../../raft/Membership.ts"
import { isRecoverable, type LogStoreError } from "../LogStore.ts"
import { attempt, classify, failure } from "./LogErrors.ts"
import { openReader } from "./SqliteConnection.ts"
import {
  bufferBytes,
  type Failure,
  type Request,
  RequestBuffer,
  type Response,
  type Result,
  type Shared,
  signals
} from "./thread/Protocol.ts"

/** Starts a thread. Returns the function that sends it a request. */
export type Start = (onResponse: (response: Response) => void) => (request: Request) => void

type OnResponse = (response: Response) => void

export class LogThread {
  readonly #dataDir: string
  /** The read-only connection, whose presence keeps SQLite from checkpointing when the thread's connection closes. */
  #reader: DatabaseSync
  readonly #send: (request: Request) => void
  /** Receives the response to the request in flight; null if there is none. */
  #onResponse: OnResponse | null = null
  /** A scrub's request and a write can overlap. The later one waits here. */
  #queued: ReadonlyArray<readonly [Request, OnResponse]> = []
  /** The first failure that is not recoverable. Every later request gets this response. */
  #fatal: Response = null
  #isCorrupt = false

  constructor(dataDir: string, reader: DatabaseSync, start: Start) {
    this.#dataDir = dataDir
    this.#reader = reader
    this.#send = start((response) => this.#receive(response))
  }

  /** Executes a request. Interruption ends the wait, but not the request. */
  call(request: Request): Effect.Effect<Result, LogStoreError> {
    return Effect.callback((resume) => this.#request(request, (response) => resume(this.#resultOf(response))))
  }

  /** Opens the log for writing. Corruption counts as an I/O error, because the log has just been verified. */
  open(storeId: StoreId): Effect.Effect<unknown, LogStoreError> {
    return Effect.mapError(
      this.call({ _tag: "Open", dataDir: this.#dataDir, storeId }),
      (error) => error.reason === "corrupt" ? this.#asIoError(error) : error
    )
  }

  /** Opens the new log after `CommitRewrite`. `closeFiles` must close all other descriptors of the old log. */
  reopen(storeId: StoreId, closeFiles: Effect.Effect<void>): Effect.Effect<void, LogStoreError> {
    const dataDir = this.#dataDir
    return Effect.gen({ self: this }, function*() {
      this.#reader.close()
      this.#isCorrupt = false
      yield* closeFiles
      yield* this.open(storeId)
      // This reads only the first page, which the thread has just read.
      this.#reader = yield* attempt(dataDir, () => openReader(dataDir))
    }).pipe(
      // No log is open, so not even a write that failed for lack of space can be retried.
      Effect.mapError((error) => this.#asIoError(error))
    )
  }

  /** Closes the log. If the disk does not respond in time, returns and lets the thread finish in the background. */
  close(): Effect.Effect<void> {
    return Effect.suspend(() => {
      const closed = Deferred.makeUnsafe<void>()
      const closeConnections = (): void => {
        if (this.#fatal === null && !this.#isCorrupt && this.#reader.isOpen) this.#reader.close()
        this.#request({ _tag: "Close" }, () => {
          if (this.#reader.isOpen) this.#reader.close()
          Deferred.doneUnsafe(closed, Effect.void)
        })
      }
      this.#queued = []
      if (this.#onResponse === null) closeConnections()
      else this.#onResponse = closeConnections
      return Effect.timeoutOrElse(Deferred.await(closed), {
        duration: closeMillisMax,
        orElse: () =>
          Effect.logWarning(
            `The disk that holds ${this.#dataDir} does not respond; stopping anyway. The process may remain until ` +
              "the disk responds."
          )
      })
    })
  }

  #asIoError(error: LogStoreError): LogStoreError {
    return failure("io", this.#dataDir, error.detail ?? error.message, error)
  }

  #request(request: Request, onResponse: OnResponse): void {
    if (this.#onResponse !== null) return void (this.#queued = [...this.#queued, [request, onResponse]])
    if (this.#fatal !== null && request._tag !== "Close") return onResponse(this.#fatal)
    this.#onResponse = onResponse
    this.#send(request)
  }

  #receive(response: Response): void {
    if (response !== null && "failure" in response) {
      Object.assign(response.failure.thrown, response.failure.properties)
      const reason = reasonOf(response.failure)
      if (!isRecoverable(reason)) this.#fatal ??= response
      this.#isCorrupt ||= reason === "corrupt"
    }
    const [onResponse, queued] = [this.#onResponse, this.#queued]
    this.#onResponse = null
    if (queued.length > 0) this.#queued = []
    for (const waiting of queued) this.#request(...waiting)
    onResponse?.(response)
  }

  #resultOf(response: Response): Effect.Effect<Result, LogStoreError> {
    if (response === null) return succeeded
    if (!("failure" in response)) return Effect.succeed(response)
    const [{ thrown }, reason] = [response.failure, reasonOf(response.failure)]
    if (reason === undefined) return Effect.die(thrown)
    return Effect.fail(failure(reason, this.#dataDir, classify(thrown)?.detail ?? thrown.message, thrown))
  }
}

/** Undefined for an exception that indicates a bug. */
const reasonOf = ({ isRewrite, isSync, thrown }: Failure): LogStoreError["reason"] | undefined => {
  const reason = isSync ? "io" : classify(thrown)?.reason
  return isRewrite && reason !== undefined && reason !== "full" ? "not-rewritten" : reason
}

const succeeded = Effect.succeed(null)

/** How long closing waits for the last write and the checkpoint. Ending without them is as safe as a crash. */
export const closeMillisMax = 2_000

/** The package has the thread as a bundle of its own, next to the bundle that contains this module. */
const entryPoint = (): URL =>
  new URL(import.meta.url.endsWith(".ts") ? "thread/main.ts" : "log-thread.cjs", import.meta.url)

export const startWorker: Start = (onResponse) => {
  const buffer = new RequestBuffer(new SharedArrayBuffer(bufferBytes))
  const shared: Shared = { signal: new Int32Array(new SharedArrayBuffer(4)), memory: buffer.memory }
  const worker = new Worker(entryPoint(), {
    workerData: shared,
    execArgv: [],
    resourceLimits: { maxYoungGenerationSizeMb: 3 }
  })
  let crash: Response = null
  worker.on("message", onResponse).on("error", (thrown: Error) => {
    crash = { failure: { thrown, properties: {}, isSync: false } }
    onResponse(crash)
  })
  return (request) => {
    if (crash !== null) return onResponse(crash)
    const { memory } = buffer.encode(request)
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
    if (memory !== shared.memory) worker.postMessage(memory)
    Atomics.store(shared.signal, 0, memory === shared.memory ? signals.requestInBuffer : signals.requestInMessage)
    Atomics.notify(shared.signal, 0)
  }
}
