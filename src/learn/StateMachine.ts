/**
 * A node's lock table as an immutable value: the bytes of its snapshot. Applying entries deserializes the table,
 * updates it and serializes it again. That would be slow for a million locks, but is fine for a tutorial.
 */
import type { LockCommand } from "../lock/LockCommand.ts"
import type { LockEvent } from "../lock/LockEvent.ts"
import type { Settled } from "../lock/LockReply.ts"
import { type LockTable, makeLockTable, restoreLockTable } from "../lock/LockTable.ts"
import type { Entry } from "../raft/Entry.ts"

export interface StateMachine {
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

const serialize = (index: number, table: LockTable): StateMachine => {
  const chunks: Array<number> = []
  const reader = table.snapshot()
  for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) chunks.push(...chunk)
  return { index, bytes: Uint8Array.from(chunks), deadline: table.nextDeadline() ?? null }
}

const deserialize = ({ bytes }: StateMachine): LockTable => {
  const restoring = restoreLockTable()
  restoring.add(bytes)
  return restoring.finish()
}

export const empty: StateMachine = serialize(0, makeLockTable())

export interface ApplyResult {
  readonly machine: StateMachine
  /** The requests that were just applied, with or without a reply. */
  readonly applied: ReadonlyArray<string>
  readonly settled: ReadonlyArray<Settled>
  readonly events: ReadonlyArray<LockEvent>
}

export const apply = (machine: StateMachine, entries: ReadonlyArray<Entry>): ApplyResult => {
  const table = deserialize(machine)
  const settled: Array<Settled> = []
  const events: Array<LockEvent> = []
  const applied: Array<string> = []
  for (const entry of entries) {
    const commands = commandsOf(entry)
    settled.push(...table.apply(entry.time, commands))
    applied.push(...commands.flatMap((command) => "request" in command ? [command.request] : []))
    events.push(...table.takeEvents())
  }
  return { machine: serialize(entries.at(-1)?.index ?? machine.index, table), applied, settled, events }
}

const tables = new WeakMap<StateMachine, LockTable>()

/** Returns the lock table for reading. The table is cached and shared, so the caller must not modify it. */
export const read = (machine: StateMachine): LockTable => {
  const table = tables.get(machine) ?? deserialize(machine)
  tables.set(machine, table)
  return table
}
