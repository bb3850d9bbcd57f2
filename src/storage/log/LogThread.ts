/**
 * The main thread's handle to the log thread, which performs all I/O on an open log. A slow or hung disk therefore
 * blocks only that thread.
 *
 * Closing the log checkpoints it, unless a request has failed: after a failed sync, nothing more is written.
 */
import { Deferred, Effect } from "effect"
import type { DatabaseSync } from "node:sqlite"
import { Worker } from "node:worker_threads"
import type { Position } from "../../raft/Entry.ts"
import type { LogStoreError } from "../LogStore.ts"
import { classify, failure, failWith } from "./LogErrors.ts"
import { bufferBytes, type Request, RequestBuffer, type Response, type Shared, signals } from "./thread/Protocol.ts"

/** Starts a thread. Returns the function that sends it a request. */
export type Start = (onResponse: (response: Response) => void) => (request: Request) => void

export class LogThread {
  readonly #dataDir: string
  /** The read-only connection, whose presence keeps SQLite from checkpointing when the thread's connection closes. */
  readonly #reader: DatabaseSync
  readonly #send: (request: Request) => void
  /** Receives the response to the request in flight; null if there is none. */
  #onResponse: ((response: Response) => void) | null = null
  #hasFailed = false

  constructor(dataDir: string, reader: DatabaseSync, start: Start) {
    this.#dataDir = dataDir
    this.#reader = reader
    this.#send = start((response) => this.#receive(response))
  }

  /** Executes a request. Calls must not overlap. Interruption ends the wait, but not the request. */
  call(request: Request): Effect.Effect<Position | null, LogStoreError> {
    return Effect.callback((resume) => this.#request(request, (response) => resume(this.#resultOf(response))))
  }

  /** Closes the log. If the disk does not respond in time, returns and lets the thread finish in the background. */
  close(): Effect.Effect<void> {
    return Effect.suspend(() => {
      const closed = Deferred.makeUnsafe<void>()
      const closeConnections = (): void => {
        if (!this.#hasFailed) this.#reader.close()
        this.#request({ _tag: "Close" }, () => {
          if (this.#reader.isOpen) this.#reader.close()
          Deferred.doneUnsafe(closed, Effect.void)
        })
      }
      if (this.#onResponse === null) closeConnections()
      else this.#onResponse = closeConnections
      return Effect.timeoutOrElse(Deferred.await(closed), {
        duration: closeMillisMax,
        orElse: () => Effect.logWarning(`The disk that holds ${this.#dataDir} does not respond; stopping anyway.`)
      })
    })
  }

  #request(request: Request, onResponse: (response: Response) => void): void {
    if (this.#onResponse !== null) throw new Error("requests to the log thread must not overlap")
    this.#onResponse = onResponse
    this.#send(request)
  }

  #receive(response: Response): void {
    if (response !== null && "failure" in response) {
      const { isSync, properties, thrown } = response.failure
      this.#hasFailed ||= classify(Object.assign(thrown, properties))?.reason !== "full" || isSync
    }
    const onResponse = this.#onResponse
    this.#onResponse = null
    onResponse?.(response)
  }

  #resultOf(response: Response): Effect.Effect<Position | null, LogStoreError> {
    if (response === null) return succeeded
    if ("position" in response) return Effect.succeed(response.position)
    const { isSync, thrown } = response.failure
    // SQLite reports some failed reads as corruption. The next start finds out which it was.
    const isIo = isSync || classify(thrown)?.reason === "corrupt"
    return isIo ? Effect.fail(failure("io", this.#dataDir, thrown.message, thrown)) : failWith(this.#dataDir, thrown)
  }
}

const succeeded = Effect.succeed(null)

/** How long closing waits for the last write and the checkpoint. Ending without them is as safe as a crash. */
const closeMillisMax = 2_000

/** The package has the thread as a bundle of its own, next to the bundle that contains this module. */
const entryPoint = (): URL =>
  new URL(import.meta.url.endsWith(".ts") ? "thread/main.ts" : "log-thread.cjs", import.meta.url)

export const startWorker: Start = (onResponse) => {
  const buffer = new RequestBuffer(new SharedArrayBuffer(bufferBytes))
  const shared: Shared = { signal: new Int32Array(new SharedArrayBuffer(4)), memory: buffer.memory }
  const worker = new Worker(entryPoint(), {
    workerData: shared,
    // Node 22 would warn that SQLite is experimental.
    execArgv: ["--no-warnings"],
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
