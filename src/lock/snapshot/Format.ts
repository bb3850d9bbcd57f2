/**
 * The layout of a lock state snapshot, shared by the writer and the reader.
 *
 * A snapshot is a preamble followed by blocks. Each block has a length (4 bytes), content, and a CRC-32 (4 bytes). Each
 * CRC covers all preceding bytes except earlier CRCs, so a corrupt, missing, repeated or misplaced block is detected
 * before use. The stream may be split into chunks at any offset. The blocks contain, in order:
 *
 * - The `SnapshotHeader`, followed by `Additions` in formats 3 and later.
 * - The records in creation order. Each is prefixed with the difference between its `order` and the previous record's.
 *   No record spans blocks.
 * - An end marker (a difference of 0), the record count, the number of locks with a history, and those histories.
 */
import { Schema } from "effect"
import type { ByteReader } from "../../data/ByteReader.ts"
import type { ByteWriter } from "../../data/ByteWriter.ts"
import { bySchema } from "../../data/EmbeddedSchemaCodec.ts"
import { type LockSnapshotFormat, releases } from "../../data/Releases.ts"
import { withWireName } from "../../data/WireName.ts"
import { AcquireParams } from "../AcquireParams.ts"
import type { Phase } from "../Claim.ts"
import { FencingToken, LockName } from "../Identifiers.ts"
import type { Outcome } from "../SessionDedup.ts"

/**
 * The snapshot format version. Every layout change needs a new version, so that no release misreads a snapshot.
 *
 * A node writes a newer format only after a feature has required it. Until then, the node can be downgraded.
 *
 * - Format 3 supports the features added after the first release.
 * - Format 4 adds changeable TTLs, grants without expiry, and sessions in their minimum hold.
 * - Format 5 adds etcd revisions and keys.
 * - Format 6 has the layout of format 5, and marks the use of a newer entry format.
 * - Format 7 adds run keys and their completions.
 */
export type FormatVersion = LockSnapshotFormat
export const formatVersions: ReadonlyArray<FormatVersion> = [
  ...new Set(releases.map(({ lockSnapshot }) => lockSnapshot))
]

export const newerFormat = (a: FormatVersion, b: FormatVersion): FormatVersion => a > b ? a : b

/** Returns the first bytes of a snapshot: the magic number "HFLT" and the format version. */
export const preambleOf = (version: FormatVersion): Uint8Array => new Uint8Array([0x48, 0x46, 0x4c, 0x54, version])
export const preambleLength = 5

/** Named data of another component that shares the snapshot. Only that component interprets the bytes. */
export interface Part {
  readonly name: string
  readonly bytes: Uint8Array
}

/** The additional header fields of snapshot formats 3 and later. */
export interface Additions {
  /** True if the lock state itself requires this format version. False if only another component's data requires it. */
  readonly isNeeded: boolean
  /** Whether etcd revisions are enabled. Can be true only in formats 5 and later. */
  readonly hasRevisions: boolean
  readonly parts: ReadonlyArray<Part>
}

const additionFlags = { needed: 1, revisions: 2 } as const

export const writeAdditions = (to: ByteWriter, { hasRevisions, isNeeded, parts }: Additions): void => {
  to.byte((isNeeded ? additionFlags.needed : 0) | (hasRevisions ? additionFlags.revisions : 0))
  to.number(parts.length)
  for (const { bytes, name } of parts) {
    to.text(name)
    to.number(bytes.length)
    to.append(bytes)
  }
}

export const readAdditions = (from: ByteReader): Additions => {
  const flags = from.byte()
  const parts: Array<Part> = []
  // The bytes are copied, because the caller may reuse the buffer.
  for (let left = from.count(); left > 0; left--) {
    parts.push({ name: from.text(), bytes: from.bytes(from.count()).slice() })
  }
  return {
    isNeeded: (flags & additionFlags.needed) !== 0,
    hasRevisions: (flags & additionFlags.revisions) !== 0,
    parts
  }
}

export const blockLengthBytes = 4
export const checksumBytes = 4

/**
 * The snapshot header: the clocks and counters at the start of the snapshot. Records store their times and tokens
 * relative to these values.
 */
export interface SnapshotHeader {
  readonly time: number
  readonly lastToken: number
  readonly created: number
  readonly grantsAfter: number
  readonly wallMillis: number
  readonly historyMax: number
}

export const writeHeader = (to: ByteWriter, moment: SnapshotHeader): void => {
  const { created, grantsAfter, historyMax, lastToken, time, wallMillis } = moment
  for (const field of [time, lastToken, created, grantsAfter, wallMillis, historyMax]) to.number(field)
}

export const readHeader = (from: ByteReader): SnapshotHeader => ({
  time: from.number(),
  lastToken: from.count(),
  created: from.count(),
  grantsAfter: from.number(),
  wallMillis: from.number(),
  historyMax: from.count()
})

export const recordKinds = { session: 1, lock: 2, claim: 3, completion: 4 } as const

const notice = { by: Schema.String, reason: Schema.optionalKey(Schema.String) }
const repeatsNotice = Schema.optionalKey(Schema.Boolean.pipe(withWireName("tells")))

/**
 * Extension fields that do not fit a record's fixed layout. In formats 3 and later, they precede the record. Older
 * releases silently skip unknown fields. A new field that affects who holds a lock therefore requires a new format.
 */
const Extensions = Schema.Struct({
  /** For a claim: its complete acquire parameters. */
  params: Schema.optionalKey(AcquireParams.pipe(withWireName("wish"))),
  notice: Schema.optionalKey(Schema.Struct({ ...notice, repeatsNotice })),
  /** The etcd key data of a holder or waiter, since format 5 (see `ClaimKey`). */
  key: Schema.optionalKey(Schema.Struct({
    name: Schema.optionalKey(Schema.String),
    lease: Schema.optionalKey(Schema.String),
    queuedAt: Schema.optionalKey(Schema.Number),
    changedAt: Schema.optionalKey(Schema.Number),
    changes: Schema.optionalKey(Schema.Number)
  })),
  /** For a revoked session: how much longer renewals are accepted. */
  revocation: Schema.optionalKey(Schema.Struct({ ...notice, forMs: Schema.Number }).pipe(withWireName("takenBack"))),
  /** For a lock: whether its permit limit was changed while it was in use. */
  isResized: Schema.optionalKey(Schema.Boolean),
  /** For a session: the lost grants that its client has not acknowledged. */
  lost: Schema.optionalKey(Schema.Array(Schema.Struct({ lock: LockName, token: FencingToken, ...notice })))
})
export type Extensions = typeof Extensions.Type
export const extensionCodec = bySchema(Extensions)

/** The two lowest bits of a claim's flags are its phase. */
export const phases: ReadonlyArray<Phase> = ["waiting", "held", "delayed"]
export const phaseMask = 3
export const claimFlags = { shared: 4, deadline: 8, value: 16, maxHold: 32, seq: 64, older: 128 } as const

/** The lowest bits of a past grant's flags are its end reason, as an index of `endReasons`. */
export const endReasonMask = 7
export const pastFlags = { shared: 8, account: 16, runKey: 32, completed: 64 } as const

/**
 * The flag bits of a session record. The `supportsNotices` flag is ignored and dropped by the first release. The
 * `account` flag was added in format 3, and the `left` flag in format 4.
 */
export const sessionFlags = { implicit: 1, memory: 2, supportsNotices: 4, account: 8, left: 16 } as const

/** The three lowest bits of an outcome's flags are its kind. */
export const outcomeKinds: ReadonlyArray<Outcome["kind"]> = [
  "Granted",
  "ModeConflict",
  "LockHeld",
  "WaitTimedOut",
  "Released",
  "NotHolder",
  "Deadlock",
  "AlreadyDone"
]
export const outcomeMask = 7
export const outcomeFlags = { shared: 8, owner: 16 } as const
