/**
 * Writes a file atomically and durably: the content goes to a temporary file in the same directory, which is then moved
 * into place. An existing file is replaced only on request.
 */
import { Effect, FileSystem, Option, Path, type PlatformError, Schema, Stream } from "effect"
import { randomBytes } from "node:crypto"
import { describeFileError, isUnsyncable } from "../config/FileErrors.ts"

/** Writes a file atomically. `check` validates the temporary file before the rename, and its result is returned. */
export const writeAtomically = Effect.fnUntraced(function*<E, R, A, E2>(
  path: string,
  chunks: Stream.Stream<Uint8Array, E, R>,
  check: (written: string) => Effect.Effect<A, E2>,
  { replaces = false }: { readonly replaces?: boolean } = {}
) {
  const fs = yield* FileSystem.FileSystem
  const directory = (yield* Path.Path).dirname(path)
  // The random suffix keeps concurrent writers of the same path apart.
  const partial = `${path}.${randomBytes(4).toString("hex")}.part`
  const write = Effect.gen(function*() {
    const file = yield* orWriteError(path, fs.open(partial, { flag: "wx", mode: privateMode }))
    yield* Stream.runForEach(chunks, (chunk) => orWriteError(path, file.writeAll(chunk)))
    if (replaces) yield* orWriteError(path, copyOwnership(path, partial))
    yield* orWriteError(path, file.sync)
  }).pipe(Effect.scoped)
  if (!replaces) yield* failIfExists(path)
  const checked = yield* Effect.onError(Effect.andThen(write, check(partial)), () => Effect.ignore(fs.remove(partial)))
  yield* replaces ? orWriteError(path, fs.rename(partial, path)) : moveIntoPlace(partial, path)
  const syncDirectory = Effect.scoped(Effect.flatMap(fs.open(directory), ({ sync }) => sync))
  yield* orWriteError(
    path,
    Effect.catchIf(syncDirectory, ({ reason }) => isUnsyncable(reason.cause), () => Effect.void)
  )
  return checked
})

/** New files are readable only by their owner, because they hold keys or show who holds which lock. */
const privateMode = 0o600

/** Copies the old file's owner and mode, because the node may run as a different user than this command. */
const copyOwnership = Effect.fnUntraced(function*(path: string, partial: string) {
  const fs = yield* FileSystem.FileSystem
  const { gid, mode, uid } = yield* fs.stat(path)
  if (Option.isSome(uid) && Option.isSome(gid)) yield* fs.chown(partial, uid.value, gid.value)
  yield* fs.chmod(partial, mode & 0o777)
})

const failIfExists = Effect.fnUntraced(function*(path: string) {
  const fs = yield* FileSystem.FileSystem
  if (yield* orWriteError(path, fs.exists(path))) return yield* alreadyExists(path)
})

/** Moves the file into place without overwriting. Of several concurrent calls, exactly one succeeds. */
const moveIntoPlace = Effect.fnUntraced(function*(partial: string, path: string) {
  const fs = yield* FileSystem.FileSystem
  yield* fs.link(partial, path).pipe(
    Effect.catch((error) =>
      error.reason._tag === "AlreadyExists"
        ? Effect.fail(alreadyExists(path))
        // Some file systems do not support hard links.
        : Effect.andThen(failIfExists(path), orWriteError(path, fs.rename(partial, path)))
    ),
    Effect.ensuring(Effect.ignore(fs.remove(partial)))
  )
})

const alreadyExists = (path: string) =>
  new CannotWrite({ message: `${path} already exists; choose another name or move the existing file` })

const orWriteError = <A, R>(path: string, operation: Effect.Effect<A, PlatformError.PlatformError, R>) =>
  Effect.mapError(
    operation,
    (error) => new CannotWrite({ message: `cannot write ${path}: ${describeFileError(error)}` })
  )

/** The error for a file that could not be written. No partial file is left behind. */
class CannotWrite extends Schema.TaggedError<CannotWrite>()("CannotWrite", { message: Schema.String }) {}
