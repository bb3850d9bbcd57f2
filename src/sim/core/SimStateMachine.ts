/**
 * The state machine of a simulated node: the lock table, and a hash of all replies that detects diverging nodes.
 * Snapshots use the real encoding, and are read while later entries are being applied.
 */
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { LockCommand } from "../../lock/LockCommand.ts"
import type { LockReply, Settled } from "../../lock/LockReply.ts"
import { type LockTable, makeLockTable, restoreLockTable } from "../../lock/LockTable.ts"
import type { Entry } from "../../raft/Entry.ts"

/** A snapshot, and the digest that the restored state must have. */
export interface Image {
  readonly index: number
  readonly hash: number
  readonly digest: string
  readonly chunks: ReadonlyArray<Uint8Array>
}

/** Maps placeholder entry bytes to their commands. The core simulation skips encoding; the node simulation tests it. */
const batches = new WeakMap<Uint8Array, ReadonlyArray<LockCommand>>()

export const encode = (commands: ReadonlyArray<LockCommand>, overheadBytes = 1): Uint8Array<ArrayBuffer> => {
  const bytes = new Uint8Array(overheadBytes + 40 * commands.length)
  batches.set(bytes, commands)
  return bytes
}

export const commandsOf = ({ payload }: Entry): ReadonlyArray<LockCommand> =>
  payload._tag === "Command" ? batches.get(payload.bytes)! : []

export class SimStateMachine {
  index = 0
  hash = 0x811c9dc5
  table: LockTable = makeLockTable()
  /** The sessions that have had a lock force-released since this state machine was created. */
  readonly takenBack = new Set<SessionHash>()

  static restored({ hash, index, chunks }: Image): SimStateMachine {
    const restoring = restoreLockTable()
    for (const chunk of chunks) restoring.add(chunk)
    const machine = new SimStateMachine()
    machine.index = index
    machine.hash = hash
    machine.table = restoring.finish()
    return machine
  }

  apply(entry: Entry): ReadonlyArray<Settled> {
    if (entry.index !== this.index + 1) throw new Error(`entry ${entry.index} is applied after ${this.index}`)
    const settled = this.table.apply(entry.time, commandsOf(entry))
    this.table.takeEvents()
    for (const session of this.table.takeSessionsToNotify()) this.takenBack.add(session)
    this.index = entry.index
    let hash = mix(mix(this.hash, entry.term), entry.time)
    for (const { reply, request } of settled) hash = mixReply(mixText(hash, request), reply)
    this.hash = hash
    return settled
  }

  /** Starts a snapshot of the current state. Call the returned function later to read the snapshot's chunks. */
  beginImage(): () => Image {
    const { hash, index } = this
    const digest = this.table.digest()
    const reader = this.table.snapshot(256)
    return () => {
      const chunks: Array<Uint8Array> = []
      for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) chunks.push(chunk.slice())
      return { index, hash, digest, chunks }
    }
  }
}

const mixReply = (hash: number, reply: LockReply): number => {
  const mixed = mix(hash, reply._tag.length)
  if (reply._tag === "Granted") return mix(mix(mixed, reply.token), reply.expiresInMs)
  if (reply._tag === "SessionRenewed" && reply.notices !== undefined) return mix(mixed, reply.notices.length)
  return "expiresInMs" in reply ? mix(mixed, reply.expiresInMs) : mixed
}

const mixText = (before: number, text: string): number => {
  let hash = before
  for (let at = 0; at < text.length; at++) hash = mix(hash, text.charCodeAt(at))
  return hash
}

const mix = (hash: number, part: number): number => Math.imul(hash ^ part, 0x01000193) >>> 0
