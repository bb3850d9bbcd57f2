/**
 * Writes a file atomically and durably: the content goes to a temporary file in the same directory, which is then moved
 * into place. An existing file is replaced only on request.
 */
import { Effect, FileSystem, Option, Path, type PlatformError, Schema, Stream } from "effect"
import { randomBytes } from "node:crypto"
import { fileFault, isUnsyncable } from "../node/config/FileFault.ts"

/** Returns the result of `check`, which reads the temporary file before it is moved into place. */
export const writeWhole = Effect.fnUntraced(function*<E, R, A, E2>(
  path: string,
  pieces: Stream.Stream<Uint8Array, E, R>,
  check: (written: string) => Effect.Effect<A, E2>,
  { replaces = false }: { readonly replaces?: boolean } = {}
) {
  const fs = yield* FileSystem.FileSystem
  const directory = (yield* Path.Path).dirname(path)
  // The random suffix keeps concurrent writers of the same path apart.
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

/** These files are sensitive: a backup, for example, shows who holds which lock. */
const privateMode = 0o600

/** Copies the old file's owner and mode, because the node may run as a different user than this command. */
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

/** Moves the file into place without overwriting. Of several concurrent calls, exactly one succeeds. */
const place = Effect.fnUntraced(function*(partial: string, path: string) {
  const fs = yield* FileSystem.FileSystem
  yield* fs.link(partial, path).pipe(
    Effect.catch((error) =>
      error.reason._tag === "AlreadyExists"
        ? Effect.fail(isThere(path))
        // Some file systems do not support hard links.
        : Effect.andThen(refuseExisting(path), orCannot(path, fs.rename(partial, path)))
    ),
    Effect.ensuring(Effect.ignore(fs.remove(partial)))
  )
})

const isThere = (path: string) =>
  new CannotWrite({ message: `${path} already exists; choose another name or move the existing file` })

const orCannot = <A, R>(path: string, done: Effect.Effect<A, PlatformError.PlatformError, R>) =>
  Effect.mapError(done, (error) => new CannotWrite({ message: `cannot write ${path}: ${fileFault(error)}` }))

/** The file could not be written. No partial file is left behind. */
class CannotWrite extends Schema.TaggedError<CannotWrite>()("CannotWrite", { message: Schema.String }) {}
