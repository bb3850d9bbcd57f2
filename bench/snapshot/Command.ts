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
import { Clients } from "./Clients.ts"
import { Work } from "./Work.ts"

const collect = (): void => {
  setFlagsFromString("--expose-gc")
  runInNewContext("gc")()
}

const heapBytes = (): number => {
  collect()
  return process.memoryUsage().heapUsed
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`

const say = (what: string, figures: string): boolean => process.stdout.write(`${what.padEnd(20)} ${figures}\n`)

const read = async (table: LockTable): Promise<ReadonlyArray<Uint8Array>> => {
  const work = new Work()
  const reader = work.do(() => table.snapshot())
  const pieces: Array<Uint8Array> = []
  for (let piece = work.do(reader.next); piece !== null; piece = work.do(reader.next)) pieces.push(piece.slice())
  say("read alone", `${await work.told()}; ${megabytes(pieces.reduce((sum, { length }) => sum + length, 0))}`)
  return pieces
}

/** Applies ten entries after each chunk. */
const readAmongEntries = async (clients: Clients): Promise<void> => {
  const work = new Work()
  const entries = new Work()
  const reader = work.do(() => clients.table.snapshot())
  while (work.do(reader.next) !== null) for (let left = 10; left > 0; left--) entries.do(() => clients.enter())
  say("read among entries", `${await work.told()} with the entries`)
  say("entries meanwhile", `${await entries.told()} with the snapshot`)
}

const applyAlone = async (clients: Clients, count: number): Promise<void> => {
  const entries = new Work()
  for (let left = count; left > 0; left--) entries.do(() => clients.enter())
  say("entries alone", await entries.told())
}

const restore = async (pieces: ReadonlyArray<Uint8Array>): Promise<void> => {
  const before = heapBytes()
  const work = new Work()
  const restoring = restoreLockTable()
  for (const piece of pieces) work.do(() => restoring.add(piece))
  const table = work.do(() => restoring.finish())
  say("restore", await work.told())
  say("restored", `${megabytes(heapBytes() - before)}, time ${table.time}`)
}

const measure = async (locks: number): Promise<void> => {
  const { cores, cpu, node } = Machine.machine()
  say("machine", `${cores} cores of ${cpu}, Node ${node}; load ${Machine.load()}`)
  const before = heapBytes()
  const clients = new Clients(makeLockTable(), locks)
  say("filled", megabytes(heapBytes() - before))
  const pieces = await read(clients.table)
  await applyAlone(clients, pieces.length * 10)
  await readAmongEntries(clients)
  await restore(pieces)
  say("machine", `load ${Machine.load()}`)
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
