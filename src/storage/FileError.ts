/** A failed call of Node's file system API, as a tagged error. */
import { Data, Effect } from "effect"

export class FileError extends Data.TaggedError("FileError")<{
  /** The system's error code, such as `ENOENT`. */
  readonly code: string | undefined
  readonly message: string
  readonly cause: NodeJS.ErrnoException
}> {}

export const tryFile = <A>(run: () => Promise<A>): Effect.Effect<A, FileError> =>
  Effect.tryPromise({
    try: run,
    catch: (thrown) => {
      const cause = thrown as NodeJS.ErrnoException
      return new FileError({ code: cause.code, message: cause.message, cause })
    }
  })

/** Whether the error shows that the file does not exist. */
export const isMissing = ({ code }: FileError): boolean => code === "ENOENT" || code === "ENOTDIR" || code === "ESTALE"
