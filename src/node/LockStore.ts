/**
 * The replicated state machine: applies committed entries to the lock table and the access table, and returns the
 * replies. It connects `raft/` and `lock/`, which do not depend on each other.
 */
import { Context, Layer } from "effect"
import { accessFormatFor, type AccessReply } from "../access/AccessCommand.ts"
import { initialWithAuthentication } from "../access/AccessState.ts"
import { AccessTable } from "../access/AccessTable.ts"
import type { AccountLimits } from "../lock/AccountUsage.ts"
import type { Note } from "../lock/EventRecorder.ts"
import type { SessionHash } from "../lock/Identifiers.ts"
import { type LockCommand, renewalsFirst } from "../lock/LockCommand.ts"
import type { LockEvent } from "../lock/LockEvent.ts"
import * as LockQuery from "../lock/LockQuery.ts"
import type { Settled } from "../lock/LockReply.ts"
import {
  type LockTable,
  makeLockTable,
  restoreLockTable,
  type SnapshotReader,
  type TableReads
} from "../lock/LockTable.ts"
import type { FormatVersion, Part } from "../lock/snapshot/Format.ts"
import type { Entry } from "../raft/Entry.ts"
import * as Codec from "./codec/Codec.ts"
import { type Command, isAccess, isLockCommand } from "./Command.ts"
import { isSecureBootstrap } from "./SecureBootstrap.ts"

/**
 * The result of applying a log entry: the entry's requests, and the replies that the entry produced. A reply may belong
 * to a request from an earlier entry.
 */
export interface Applied {
  readonly requests: ReadonlyArray<string>
  readonly settled: ReadonlyArray<Settled>
  /** The replies to the entry's access commands, if it has any. */
  readonly access?: ReadonlyArray<{ readonly request: string; readonly reply: AccessReply }>
  /** The lock events that the entry caused. */
  readonly events: ReadonlyArray<LockEvent>
  /** The sessions that should renew immediately to receive a revocation notice. */
  readonly sessionsToNotify: ReadonlyArray<SessionHash>
}

/** Loads a snapshot block by block. The current state is replaced only when the whole snapshot has been loaded. */
export interface SnapshotLoader {
  /** Adds the next block; blocks may be split anywhere. Throws if the data is malformed. */
  readonly add: (block: Uint8Array) => void
  /** Replaces the current state. Throws and changes nothing if the snapshot is incomplete. */
  readonly install: () => void
}

export class LockStore extends Context.Service<LockStore, {
  /** Encodes commands as the payload of a log entry, with session renewals first. */
  readonly encode: (commands: ReadonlyArray<Command>, note: Note) => Uint8Array<ArrayBuffer>
  /** Applies a log entry. Must be called once for each committed entry, in order. */
  readonly apply: (entry: Entry) => Applied
  readonly answer: (query: LockQuery.LockQuery, now: number) => LockQuery.LockQueryResult
  /** The applied lock table. Do not keep the result, because installing a snapshot replaces it. */
  readonly table: () => TableReads
  /** The oldest snapshot format that can represent this state. */
  readonly format: () => FormatVersion
  readonly delayGrants: LockTable["delayGrants"]
  /** The accounts and their permissions in the applied state. Installing a snapshot replaces the object. */
  readonly access: () => AccessTable
  /** Begins a snapshot of the current state. Entries may be applied meanwhile. */
  readonly snapshot: () => SnapshotReader
  readonly restoring: () => SnapshotLoader
}>()("node/LockStore") {
  /** An empty state machine. */
  static readonly layer = Layer.sync(LockStore, () => {
    let table = makeLockTable()
    let accessTable = new AccessTable()
    const limitsOf = (name: string) => limitsIn(accessTable, name)
    table.limit(limitsOf)
    // A leader applies the entries that it has just encoded, so it need not decode them.
    const encoded = new WeakMap<Uint8Array, Codec.Batch>()
    return {
      encode: (commands, note) => {
        const access = commands.filter(isAccess)
        const rest = access.length === 0 ? commands as ReadonlyArray<LockCommand> : commands.filter(isLockCommand)
        const batch = {
          commands: renewalsFirst(rest).map((one) => table.prepareForLog(one, accessTable.requiresAuthentication)),
          note,
          ...(access.length > 0 && { access })
        }
        const bytes = Codec.batch.encode(batch)
        encoded.set(bytes, batch)
        return bytes
      },
      apply: (entry) => {
        const { payload, time } = entry
        if (payload._tag === "Config" && isSecureBootstrap(entry)) {
          accessTable = new AccessTable(initialWithAuthentication)
        }
        const { access, commands, note } = payload._tag === "Command" ? decode(payload.bytes, encoded) : emptyBatch
        // If this entry revokes an account's keys, the entry's other commands grant that account nothing.
        const changed = access && accessTable.applyAll(access, note?.wallMillis ?? 0)
        // Format 3 is implied by the access table's part of the snapshot.
        for (const format of access?.map(accessFormatFor) ?? []) if (format > 3) table.requireFormat(format)
        const settled = table.apply(time, commands, note, changed?.revoked)
        const applied = { requests: requestsOf(commands), settled, ...notificationsOf(table) }
        return changed === undefined ? applied : { ...applied, access: changed.replies }
      },
      answer: (query, now) => LockQuery.answer(table, query, now),
      table: () => table,
      format: () => table.format === 2 && accessTable.needsPersisting ? 3 : table.format,
      delayGrants: (millis) => table.delayGrants(millis),
      access: () => accessTable,
      snapshot: () => table.snapshot(undefined, partsOf(accessTable)),
      restoring: () => {
        const restoring = restoreLockTable()
        const install = () => {
          table = restoring.finish()
          accessTable = accessIn(restoring.parts())
          table.limit(limitsOf)
        }
        return { add: restoring.add, install }
      }
    }
  })
}

const decode = (bytes: Uint8Array, encoded: WeakMap<Uint8Array, Codec.Batch>): Codec.Batch => {
  const batch = encoded.get(bytes)
  if (batch === undefined) return Codec.batch.decode(bytes)
  // Delete explicitly: the log retains `bytes`, which would keep the decoded commands alive.
  encoded.delete(bytes)
  return batch
}

const notificationsOf = (table: LockTable) => ({
  events: table.takeEvents(),
  sessionsToNotify: table.takeSessionsToNotify()
})

const limitsIn = (access: AccessTable, name: string): AccountLimits | undefined => {
  const account = access.account(name)
  return account && (account.limits ?? unlimited)
}

const unlimited: AccountLimits = {}

const accessPart = "access"

/**
 * Returns the snapshot sections for the access table. There are no sections while there are no accounts, because the
 * first release cannot read a snapshot with extra sections.
 */
export const partsOf = (access: AccessTable): ReadonlyArray<Part> =>
  !access.needsPersisting ? [] : [{ name: accessPart, bytes: Codec.accessState.encode(access.state) }]

export const accessIn = (parts: ReadonlyArray<Part>): AccessTable => {
  const part = parts.find(({ name }) => name === accessPart)
  return new AccessTable(part === undefined ? undefined : Codec.accessState.decode(part.bytes))
}

const emptyBatch: Codec.Batch = { commands: [], note: undefined }

const requestsOf = (commands: Codec.Batch["commands"]): ReadonlyArray<string> => {
  const requests: Array<string> = []
  for (const command of commands) if (command._tag !== "Tick") requests.push(command.request)
  return requests
}
