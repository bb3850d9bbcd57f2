/**
 * Loads key and certificate files, and reloads them every ten seconds and on request, so that rotation needs no
 * restart. If the new files are unusable, the node keeps the previous contents and reports the problem in its log and
 * metrics.
 *
 * The files are polled because Kubernetes swaps a symbolic link above them, which a file watcher does not notice.
 */
import { Context, Effect, type Result, type Scope } from "effect"
import { readTextFile } from "../../config/TextFile.ts"
import { TransportError } from "../Transport.ts"
import { makeWarningDedup } from "../WarningDedup.ts"
import type { CertificateExpiry } from "./CertificateExpiry.ts"

/** The status of one set of files. */
export interface FileState {
  /** The files on disk are unusable, so the node is using their previous contents. */
  isRefused: boolean
  /** Null for keys that do not expire. */
  expiry: CertificateExpiry | null
}

/** The status of each set of files, for metrics. */
export class FileStates extends Context.Service<FileStates, Map<string, FileState>>()("node/keys/FileStates") {}

/** An effect that completes when an immediate reload of the key files is requested. */
export class ReloadRequested
  extends Context.Service<ReloadRequested, Effect.Effect<void>>()("node/keys/ReloadRequested")
{}

export type KeyFileServices = FileStates | ReloadRequested

export interface Options<A> {
  /** The metric label for this set of files. */
  readonly what: string
  /** The files to load. `name` describes a file in messages, for example `the cluster key file`. */
  readonly files: ReadonlyArray<{ readonly name: string; readonly path: string }>
  /** Parses the files' contents. Errors must not include those contents. */
  readonly parse: (...texts: ReadonlyArray<string>) => Result.Result<A, TransportError>
  readonly expiry?: (content: A) => CertificateExpiry
  /** Logs that the new files are unusable. */
  readonly refused: Effect.Effect<void>
}

export interface Watched<A> {
  readonly now: () => A
  /** Reloads the files. If the files are unusable, logs a warning and keeps the previous contents. */
  readonly look: Effect.Effect<A>
}

/** Loads the key files. Fails if the files are unusable. */
export const open = Effect.fnUntraced(
  function*<A>(options: Options<A>): Effect.fn.Return<Watched<A>, TransportError, FileStates> {
    const warnings = makeWarningDedup()
    const state: FileState = { isRefused: false, expiry: null }
    let content = yield* read(options, null)
    const setContent = (next: Content<A>): A => {
      content = next
      state.isRefused = false
      state.expiry = options.expiry?.(next.value) ?? null
      return next.value
    }
    setContent(content)
    const states = yield* FileStates
    states.set(options.what, state)
    const look = Effect.matchEffect(Effect.suspend(() => read(options, content)), {
      onSuccess: (next) =>
        Effect.sync(() => {
          warnings.reset()
          return setContent(next)
        }),
      onFailure: ({ message }) => {
        state.isRefused = true
        const log = Effect.annotateLogs(options.refused, { reason: message })
        return Effect.as(warnings.logOnce(options.what, message, log), content.value)
      }
    })
    return { now: () => content.value, look }
  }
)

/** Like `open`, and keeps reloading the files until the scope closes. */
export const watch = Effect.fnUntraced(
  function*<A>(options: Options<A>): Effect.fn.Return<() => A, TransportError, KeyFileServices | Scope.Scope> {
    const { look, now } = yield* open(options)
    const reloadRequested = yield* ReloadRequested
    const pause = Effect.raceFirst(Effect.sleep(reloadIntervalMillis), reloadRequested)
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(pause, look)))
    return now
  }
)

const reloadIntervalMillis = 10_000

interface Content<A> {
  readonly texts: ReadonlyArray<string>
  readonly value: A
}

/** Reads and parses the files. Reuses the previous result if their contents are unchanged. */
const read = Effect.fnUntraced(function*<A>(
  { files, parse }: Options<A>,
  before: Content<A> | null
): Effect.fn.Return<Content<A>, TransportError> {
  const texts = yield* Effect.forEach(
    files,
    ({ name, path }) =>
      Effect.mapError(readTextFile(path), (why) => new TransportError({ message: `${name} ${path} ${why}` }))
  )
  if (before !== null && texts.every((text, at) => text === before.texts[at])) return before
  return { texts, value: yield* Effect.fromResult(parse(...texts)) }
})
