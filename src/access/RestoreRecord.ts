/**
 * Records a restore in the access log, because it can bring back revoked keys. The stored entry uses only values that
 * 0.9.0 can read: it sets the authentication state, in the name of an author that no account can have.
 */
import { accessLogEntriesMax, type AccessLogEntry, type AccessState } from "./AccessState.ts"

const author = "snapshot restore"

/** `source` describes the backup, and takes the place of the author's address. */
export const withRestoreRecord = (state: AccessState, at: number, source: string): AccessState => {
  const does = state.isClosed ? "close" : "open"
  const entry: AccessLogEntry = { at, by: author, from: source, does, account: null, may: null, keys: [] }
  return { ...state, changes: state.changes + 1, acts: [...state.acts.slice(1 - accessLogEntriesMax), entry] }
}

export const actionOf = ({ by, does }: AccessLogEntry): AccessLogEntry["does"] | "restore" =>
  by === author ? "restore" : does
