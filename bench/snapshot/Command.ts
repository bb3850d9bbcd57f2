/**
 * `npm run bench -- snapshot` measures how long a snapshot of a million held locks blocks the main thread, with and
 * without concurrent entries, and the cost of restoring it. It uses only the lock table, without a log, disk or
 * network.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { type LockTable, makeLockTable, restoreLockTable } from "../../src/lock/LockTable.ts"
import * as Machine from "../lib/Machine.ts"
import { Clients } from "./SimulatedClients.ts"
import { StepTimer } from "./StepTimer.ts"

const collect = (): void => {
  setFlagsFromString("--expose-gc")
  runInNewContext("gc")()
}

const heapBytes = (): number => {
  collect()
  return process.memoryUsage().heapUsed
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`

const print = (what: string, figures: string): boolean => process.stdout.write(`${what.padEnd(20)} ${figures}\n`)

const read = async (table: LockTable): Promise<ReadonlyArray<Uint8Array>> => {
  const timer = new StepTimer()
  const reader = timer.do(() => table.snapshot())
  const chunks: Array<Uint8Array> = []
  for (let chunk = timer.do(reader.next); chunk !== null; chunk = timer.do(reader.next)) chunks.push(chunk.slice())
  print("read alone", `${await timer.summary()}; ${megabytes(chunks.reduce((sum, { length }) => sum + length, 0))}`)
  return chunks
}

/** Reads a snapshot, and applies ten log entries after each chunk. */
const readWithEntries = async (clients: Clients): Promise<void> => {
  const timer = new StepTimer()
  const entries = new StepTimer()
  const reader = timer.do(() => clients.table.snapshot())
  while (timer.do(reader.next) !== null) for (let left = 10; left > 0; left--) entries.do(() => clients.enter())
  print("read with concurrent entries", `${await timer.summary()} with the entries`)
  print("entries meanwhile", `${await entries.summary()} with the snapshot`)
}

const applyAlone = async (clients: Clients, count: number): Promise<void> => {
  const entries = new StepTimer()
  for (let left = count; left > 0; left--) entries.do(() => clients.enter())
  print("entries alone", await entries.summary())
}

const restore = async (chunks: ReadonlyArray<Uint8Array>): Promise<void> => {
  const before = heapBytes()
  const timer = new StepTimer()
  const restoring = restoreLockTable()
  for (const chunk of chunks) timer.do(() => restoring.add(chunk))
  const table = timer.do(() => restoring.finish())
  print("restore", await timer.summary())
  print("restored", `${megabytes(heapBytes() - before)}, time ${table.time}`)
}

const measure = async (locks: number): Promise<void> => {
  const { cores, cpu, node } = Machine.machine()
  print("machine", `${cores} cores of ${cpu}, Node ${node}; load ${Machine.load()}`)
  const before = heapBytes()
  const clients = new Clients(makeLockTable(), locks)
  print("filled", megabytes(heapBytes() - before))
  const chunks = await read(clients.table)
  await applyAlone(clients, chunks.length * 10)
  await readWithEntries(clients)
  await restore(chunks)
  print("machine", `load ${Machine.load()}`)
}

const flags = {
  locks: Flag.Int("locks").pipe(
    Flag.filter((count) => count >= 1, () => "a positive integer"),
    Flag.withDescription("Number of held locks (default 1000000)"),
    Flag.withDefault(1_000_000)
  )
}

export const snapshot = Command.make("snapshot", flags, ({ locks }) => Effect.promise(() => measure(locks))).pipe(
  Command.withDescription("Measure the main-thread cost of a snapshot")
)
