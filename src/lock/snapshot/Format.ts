/**
 * The layout of a snapshot of the lock state, for both writer and reader.
 *
 * First the preamble, then blocks: length (4 bytes), content, CRC-32 (4 bytes). Each CRC covers everything before it
 * except earlier CRCs. So a block that is damaged, missing, repeated or misplaced is noticed before it is used. The
 * first block begins with the moment of the snapshot. The records follow in the order of their creation, each after
 * its distance in that order from the one before; no record is split between blocks. They end with a distance of 0
 * and the number of records. Then come the number of locks with a history, and these histories. Pieces may be cut
 * anywhere.
 *
 * Each later format is written from the first use of a feature that came with it, so that until then a node can go back
 * to an earlier release. Formats from 3 on have `Additions` after the moment.
 * Format 3 has room for what came after the first release. Format 4 adds TTLs that change, grants without an end, and
 * sessions that their clients have left. Format 5 adds whether revisions are on, and the keys of claims.
 */
import { Schema } from "effect"
import { bySchema } from "../../data/BySchema.ts"
import type { ByteReader } from "../../data/ByteReader.ts"
import type { ByteWriter } from "../../data/ByteWriter.ts"
import type { Phase } from "../Claim.ts"
import { FencingToken, LockName } from "../Identifiers.ts"
import type { Outcome } from "../RequestMemory.ts"
import { Wish } from "../Wish.ts"

/** Changes with every change of the layout, so that no release misreads a snapshot. */
export type FormatVersion = 2 | 3 | 4 | 5
export const formatVersions: ReadonlyArray<FormatVersion> = [2, 3, 4, 5]

/** "HFLT" and the version. */
export const preambleOf = (version: FormatVersion): Uint8Array => new Uint8Array([0x48, 0x46, 0x4c, 0x54, version])
export const preambleLength = 5

/** Data of another part of the node that shares the snapshot: a name, and bytes that only this part reads. */
export interface Part {
  readonly name: string
  readonly bytes: Uint8Array
}

/** What formats from 3 on have after the moment. */
export interface Additions {
  /** Whether the lock state itself needs the format, and not only the parts. */
  readonly isNeeded: boolean
  /** Only in format 5. */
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
  // Copied, because the caller may use the buffer again.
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

/** The values to which all others in the snapshot are relative. */
export interface Moment {
  readonly time: number
  readonly lastToken: number
  readonly created: number
  readonly grantsAfter: number
  readonly wallMillis: number
  readonly historyMax: number
}

export const writeMoment = (to: ByteWriter, moment: Moment): void => {
  const { created, grantsAfter, historyMax, lastToken, time, wallMillis } = moment
  for (const field of [time, lastToken, created, grantsAfter, wallMillis, historyMax]) to.number(field)
}

export const readMoment = (from: ByteReader): Moment => ({
  time: from.number(),
  lastToken: from.count(),
  created: from.count(),
  grantsAfter: from.number(),
  wallMillis: from.number(),
  historyMax: from.count()
})

export const recordKinds = { session: 1, lock: 2, claim: 3 } as const

const notice = { by: Schema.String, reason: Schema.optionalKey(Schema.String) }

/**
 * Fields for which a record has no room. They come before it, from format 3 on. A release skips those that it does not
 * know, so a new one that decides who holds a lock needs a new format.
 */
const Beyond = Schema.Struct({
  /** The whole wish of a claim. */
  wish: Schema.optionalKey(Wish),
  notice: Schema.optionalKey(Schema.Struct({ ...notice, tells: Schema.optionalKey(Schema.Boolean) })),
  /** For a claim, in format 5: see `ClaimKey`. */
  key: Schema.optionalKey(Schema.Struct({
    name: Schema.optionalKey(Schema.String),
    lease: Schema.optionalKey(Schema.String),
    queuedAt: Schema.optionalKey(Schema.Number),
    changedAt: Schema.optionalKey(Schema.Number),
    changes: Schema.optionalKey(Schema.Number)
  })),
  /** For a session: for how long it is still renewed. */
  takenBack: Schema.optionalKey(Schema.Struct({ ...notice, forMs: Schema.Number })),
  /** For a lock. */
  isResized: Schema.optionalKey(Schema.Boolean),
  /** For a session: what its client has lost and not answered. */
  lost: Schema.optionalKey(Schema.Array(Schema.Struct({ lock: LockName, token: FencingToken, ...notice })))
})
export type Beyond = typeof Beyond.Type
export const beyond = bySchema(Beyond)

/** The two lowest bits of a claim's flags are its phase. */
export const phases: ReadonlyArray<Phase> = ["waiting", "held", "delayed"]
export const phaseMask = 3
export const claimFlags = { shared: 4, deadline: 8, value: 16, maxHold: 32, seq: 64, older: 128 } as const

/** The lowest bits of a past grant's flags are its end reason, as an index of `endReasons`. */
export const endReasonMask = 7
export const pastFlags = { shared: 8, account: 16 } as const

/** The first release ignores `hears`, and does not keep it. `account` is there from format 3 on, `left` from 4 on. */
export const sessionFlags = { minted: 1, memory: 2, hears: 4, account: 8, left: 16 } as const

/** The three lowest bits of an outcome's flags are its kind. */
export const outcomeKinds: ReadonlyArray<Outcome["kind"]> = [
  "Granted",
  "ModeConflict",
  "LockHeld",
  "WaitTimedOut",
  "Released",
  "NotHolder",
  "Deadlock"
]
export const outcomeMask = 7
export const outcomeFlags = { shared: 8, owner: 16 } as const
