/**
 * A node's lock table as an immutable value: the bytes of its snapshot. Applying entries deserializes the table,
 * updates it and serializes it again. That would be slow for a million locks, but is fine for a tutorial.
 */
import type { LockCommand } from "../lock/LockCommand.ts"
import type { LockEvent } from "../lock/LockEvent.ts"
import type { Settled } from "../lock/LockReply.ts"
import { type LockTable, makeLockTable, restoreLockTable } from "../lock/LockTable.ts"
import type { Entry } from "../raft/Entry.ts"

export interface Machine {
  /** The index of the last applied entry. */
  readonly index: number
  readonly bytes: Uint8Array
  /** When the next lease or wait expires, in log time. */
  readonly deadline: number | null
}

export const encode = (commands: ReadonlyArray<LockCommand>): Uint8Array<ArrayBuffer> =>
  new TextEncoder().encode(JSON.stringify(commands))

export const commandsOf = ({ payload }: Entry): ReadonlyArray<LockCommand> =>
  payload._tag === "Command" ? JSON.parse(new TextDecoder().decode(payload.bytes)) : []

const written = (index: number, table: LockTable): Machine => {
  const pieces: Array<number> = []
  const reader = table.snapshot()
  for (let piece = reader.next(); piece !== null; piece = reader.next()) pieces.push(...piece)
  return { index, bytes: Uint8Array.from(pieces), deadline: table.nextDeadline() ?? null }
}

const restored = ({ bytes }: Machine): LockTable => {
  const restoring = restoreLockTable()
  restoring.add(bytes)
  return restoring.finish()
}

export const empty: Machine = written(0, makeLockTable())

export interface Applied {
  readonly machine: Machine
  /** The requests that were just applied, with or without a reply. */
  readonly applied: ReadonlyArray<string>
  readonly settled: ReadonlyArray<Settled>
  readonly events: ReadonlyArray<LockEvent>
}

export const apply = (machine: Machine, entries: ReadonlyArray<Entry>): Applied => {
  const table = restored(machine)
  const settled: Array<Settled> = []
  const events: Array<LockEvent> = []
  const applied: Array<string> = []
  for (const entry of entries) {
    const commands = commandsOf(entry)
    settled.push(...table.apply(entry.time, commands))
    applied.push(...commands.flatMap((command) => "request" in command ? [command.request] : []))
    events.push(...table.takeEvents())
  }
  return { machine: written(entries.at(-1)?.index ?? machine.index, table), applied, settled, events }
}

const tables = new WeakMap<Machine, LockTable>()

/** The table is cached and shared, so it must not be modified. */
export const read = (machine: Machine): LockTable => {
  const table = tables.get(machine) ?? restored(machine)
  tables.set(machine, table)
  return table
}
