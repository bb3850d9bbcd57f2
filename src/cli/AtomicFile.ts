/**
 * Writes a file completely and durably, or not at all: first beside its place, and then moves it there. An existing
 * file is replaced only if the caller says so.
 */
import { Effect, FileSystem, Option, Path, type PlatformError, Schema, Stream } from "effect"
import { randomBytes } from "node:crypto"
import { fileFault, isUnsyncable } from "../node/config/FileFault.ts"

/** Succeeds with the result of `check`, which reads the new file before it is moved into place. */
export const writeWhole = Effect.fnUntraced(function*<E, R, A, E2>(
  path: string,
  pieces: Stream.Stream<Uint8Array, E, R>,
  check: (written: string) => Effect.Effect<A, E2>,
  { replaces = false }: { readonly replaces?: boolean } = {}
) {
  const fs = yield* FileSystem.FileSystem
  const directory = (yield* Path.Path).dirname(path)
  // The name is unique to this call, because another one may write the same file at the same time.
  const partial = `${path}.${randomBytes(4).toString("hex")}.part`
  const write = Effect.gen(function*() {
    const file = yield* orCannot(path, fs.open(partial, { flag: "wx", mode: privateMode }))
    yield* Stream.runForEach(pieces, (piece) => orCannot(path, file.writeAll(piece)))
    if (replaces) yield* orCannot(path, keepReaders(path, partial))
    yield* orCannot(path, file.sync)
  }).pipe(Effect.scoped)
  if (!replaces) yield* refuseExisting(path)
  const found = yield* Effect.onError(Effect.andThen(write, check(partial)), () => Effect.ignore(fs.remove(partial)))
  yield* replaces ? orCannot(path, fs.rename(partial, path)) : place(partial, path)
  const syncDirectory = Effect.scoped(Effect.flatMap(fs.open(directory), ({ sync }) => sync))
  yield* orCannot(path, Effect.catchIf(syncDirectory, ({ reason }) => isUnsyncable(reason.cause), () => Effect.void))
  return found
})

/** A backup shows who holds which lock, so only its owner can read it. */
const privateMode = 0o600

/**
 * The new file keeps the owner and the permissions of the old one: a node may run as another user than the one who
 * replaces the file.
 */
const keepReaders = Effect.fnUntraced(function*(path: string, partial: string) {
  const fs = yield* FileSystem.FileSystem
  const { gid, mode, uid } = yield* fs.stat(path)
  if (Option.isSome(uid) && Option.isSome(gid)) yield* fs.chown(partial, uid.value, gid.value)
  yield* fs.chmod(partial, mode & 0o777)
})

const refuseExisting = Effect.fnUntraced(function*(path: string) {
  const fs = yield* FileSystem.FileSystem
  if (yield* orCannot(path, fs.exists(path))) return yield* isThere(path)
})

/** If several calls get here at the same time, one of them wins. */
const place = Effect.fnUntraced(function*(partial: string, path: string) {
  const fs = yield* FileSystem.FileSystem
  yield* fs.link(partial, path).pipe(
    Effect.catch((error) =>
      error.reason._tag === "AlreadyExists"
        ? Effect.fail(isThere(path))
        // Some file systems have no links.
        : Effect.andThen(refuseExisting(path), orCannot(path, fs.rename(partial, path)))
    ),
    Effect.ensuring(Effect.ignore(fs.remove(partial)))
  )
})

const isThere = (path: string) =>
  new CannotWrite({ message: `${path} exists already; choose another name, or move it away` })

const orCannot = <A, R>(path: string, done: Effect.Effect<A, PlatformError.PlatformError, R>) =>
  Effect.mapError(done, (error) => new CannotWrite({ message: `cannot write ${path}: ${fileFault(error)}` }))

/**
 * A requested file could not be written. No part of it stays behind.
 */
class CannotWrite extends Schema.TaggedError<CannotWrite>()("CannotWrite", { message: Schema.String }) {}
