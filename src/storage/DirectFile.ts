/**
 * Reads a file from the disk instead of the page cache, in windows of a megabyte. The reads run on Node's thread pool.
 */
import { Effect } from "effect"
import { constants } from "node:fs"
import { type FileHandle, open } from "node:fs/promises"
import { type FileError, tryFile } from "./FileError.ts"
import { ScrubFailed } from "./Scrub.ts"

export const windowBytes = 1_048_576

/** The file is opened by the first read. Reads must not overlap. */
export class DirectFile {
  readonly path: string
  /** Becomes false when the file system rejects a direct read. All reads then use the page cache. */
  bypassesCache = constants.O_DIRECT !== undefined
  readonly #handles = new Map<number, Promise<FileHandle>>()
  #window: Uint8Array | undefined

  constructor(path: string) {
    this.path = path
  }

  /** Reads the window at a multiple of `windowBytes`. Only the last window is shorter. The next call overwrites it. */
  readStored(offset: number): Effect.Effect<Uint8Array, FileError> {
    return Effect.suspend(() => {
      const window = this.#window ??= alignedBytes(windowBytes)
      if (!this.bypassesCache) return this.readCached(offset, window)
      return Effect.catchIf(this.#read(constants.O_DIRECT, offset, window), ({ code }) => code === "EINVAL", () => {
        this.bypassesCache = false
        return this.readCached(offset, window)
      })
    })
  }

  readCached(offset: number, into: Uint8Array): Effect.Effect<Uint8Array, FileError> {
    return this.#read(0, offset, into)
  }

  /** Closes the descriptors, which releases this process's locks on the file. A later read opens the file again. */
  close(): Promise<unknown> {
    const handles = [...this.#handles.values()]
    this.#handles.clear()
    return Promise.allSettled(handles.map((opened) => opened.then((handle) => handle.close())))
  }

  #read(flags: number, offset: number, into: Uint8Array): Effect.Effect<Uint8Array, FileError> {
    return tryFile(() =>
      this.#handle(flags)
        .then((handle) => handle.read(into, 0, into.length, offset))
        .then(({ bytesRead }) => into.subarray(0, bytesRead))
    )
  }

  #handle(flags: number): Promise<FileHandle> {
    const known = this.#handles.get(flags)
    if (known !== undefined) return known
    const opened = open(this.path, constants.O_RDONLY | flags)
    this.#handles.set(flags, opened)
    opened.catch(() => this.#handles.delete(flags))
    return opened
  }
}

/** Direct reads need aligned memory. V8 allocates a resizable buffer in whole pages, and any other with `malloc`. */
const alignedBytes = (length: number): Uint8Array =>
  new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length)

/** The errors that mean that stored data is lost. The last two are EBADMSG and EUCLEAN, which Node cannot name. */
const lostCodes = new Set(["ENOENT", "EIO", "Unknown system error -74", "Unknown system error -117"])

/** Describes the corruption that a failed read indicates, or fails if the error says nothing about the data. */
export const corruptionOf = (path: string, { code, message }: FileError): Effect.Effect<string, ScrubFailed> =>
  lostCodes.has(code ?? "")
    ? Effect.succeed(`${path} cannot be read (${message})`)
    : Effect.fail(new ScrubFailed({ message }))
