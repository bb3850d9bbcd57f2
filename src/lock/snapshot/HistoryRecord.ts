/**
 * Encodes and decodes the history of one lock. Tokens and times are stored relative to the values in the snapshot
 * header.
 */
import type { ByteReader } from "../../data/ByteReader.ts"
import type { ByteWriter } from "../../data/ByteWriter.ts"
import { endReasons } from "../EndReason.ts"
import type { FencingToken, LockName } from "../Identifiers.ts"
import type { LockHistoryEntry, PastHold } from "../LockHistory.ts"
import { endReasonMask, pastFlags, type SnapshotHeader } from "./Format.ts"
import { MalformedSnapshot } from "./MalformedSnapshot.ts"

export type Past = Pick<LockHistoryEntry, "name" | "holds">

export const writeHistory = (to: ByteWriter, { holds, name }: Past, moment: SnapshotHeader): void => {
  to.text(name)
  to.number(holds.length)
  for (const hold of holds) writeHold(to, hold, moment)
}

export const readHistory = (from: ByteReader, moment: SnapshotHeader): Past => {
  const name = from.text() as LockName
  const holds: Array<PastHold> = []
  for (let left = from.count(); left > 0; left--) holds.push(readHold(from, moment))
  if (holds.length === 0) throw new MalformedSnapshot("empty lock history")
  return { name, holds }
}

const writeHold = (to: ByteWriter, hold: PastHold, moment: SnapshotHeader): void => {
  const { account, completed, mode, reason, runKey } = hold
  const flags = (mode === "shared" ? pastFlags.shared : 0) | (account === undefined ? 0 : pastFlags.account) |
    (runKey === undefined ? 0 : pastFlags.runKey) | (completed ? pastFlags.completed : 0)
  to.byte(endReasons.indexOf(reason) | flags)
  to.number(moment.lastToken - hold.token)
  to.text(hold.label)
  to.text(hold.owner)
  to.number(moment.wallMillis - hold.endedWall)
  to.number(hold.endedWall - hold.grantedWall)
  to.number(hold.heldMs)
  if (account !== undefined) to.text(account)
  if (runKey !== undefined) to.text(runKey)
}

const readHold = (from: ByteReader, { lastToken, wallMillis }: SnapshotHeader): PastHold => {
  const flags = from.byte()
  const reason = endReasons[flags & endReasonMask]
  if (reason === undefined) throw new MalformedSnapshot("a past grant has an unknown end reason")
  const mode = flags & pastFlags.shared ? "shared" : "exclusive"
  const token = (lastToken - from.count()) as FencingToken
  const label = from.text()
  const owner = from.text()
  const endedWall = wallMillis - from.number()
  const grantedWall = endedWall - from.number()
  const hold = { token, label, owner, mode, grantedWall, endedWall, heldMs: from.number(), reason } as const
  const owned = flags & pastFlags.account ? { ...hold, account: from.text() } : hold
  const keyed = flags & pastFlags.runKey ? { ...owned, runKey: from.text() } : owned
  return flags & pastFlags.completed ? { ...keyed, completed: true } : keyed
}
