/**
 * A disk that loses unsynced data when a test cuts its power, for any server. `slow-disk.c` records each sync, and
 * describes the records. The data directory must be empty at first, and no directory in it may be deleted or renamed.
 */
import { Effect, Random } from "effect"
import * as Fs from "node:fs"
import { dirname, join, relative } from "node:path"
import { injector, offsets } from "./SlowDisk.ts"

export interface Options {
  /** A sync of a path that contains this text makes nothing durable, as if the program had omitted the sync. */
  readonly skipped?: string
}

export interface Disk {
  /** The command prefix that puts a server's `--data-dir=DIRECTORY` on this disk, for the `within` of a node. */
  readonly within: ReadonlyArray<string>
  /** Lets this many syncs complete. All later ones hang. */
  readonly cutPowerAfter: (syncs: number) => Effect.Effect<void>
  /** The path of the first sync that hangs, relative to the data directory, or null. */
  readonly interrupted: (dataDir: string) => string | null
  /**
   * Reduces the directory to its synced entries and bytes, and lets syncs complete again. With `tears`, each unsynced
   * page survives at random. The server must have exited.
   */
  readonly restorePower: (dataDir: string, tears: boolean) => Effect.Effect<void>
}

export const makeDisk = Effect.fnUntraced(function*({ skipped = "" }: Options = {}) {
  const { control, within } = yield* injector("record")
  const records = dirname(control)
  const marker = join(records, "interrupted")
  const set = (offset: number, bytes: NodeJS.TypedArray) => {
    const file = Fs.openSync(control, "r+")
    Fs.writeSync(file, bytes, 0, bytes.byteLength, offset)
    Fs.closeSync(file)
  }
  set(offsets.skipped, Buffer.from(skipped))
  return {
    within,
    cutPowerAfter: (syncs) => Effect.sync(() => set(offsets.syncsUntilLoss, Uint32Array.of(syncs + 1))),
    interrupted: (dataDir) =>
      Fs.lstatSync(marker, { throwIfNoEntry: false }) ? relative(dataDir, Fs.readlinkSync(marker)) || "." : null,
    restorePower: Effect.fnUntraced(function*(dataDir, tears) {
      const survivors = new Set(yield* restore(records, dataDir, tears))
      // This also deletes the marker.
      for (const name of Fs.readdirSync(records)) {
        if (join(records, name) !== control && !survivors.has(name.split(".")[0]!)) Fs.rmSync(join(records, name))
      }
      set(offsets.syncsUntilLoss, Uint32Array.of(0))
    })
  } satisfies Disk as Disk
})

const inodeOf = (path: string): string => String(Fs.statSync(path, { bigint: true }).ino)

/** Restores a directory tree in place, so that the records stay valid. Returns the inodes that survive. */
const restore = Effect.fnUntraced(
  function*(records: string, directory: string, tears: boolean): Effect.fn.Return<ReadonlyArray<string>> {
    // A file that was never synced is empty.
    const syncedOf = (inode: string) => Fs.readFileSync(join(records, `${inode}.synced`), { flag: "a+" })
    const survivors = [inodeOf(directory)]
    const lines = syncedOf(survivors[0]!).toString().matchAll(/^(\d+) (.+)$/gm)
    const entries = new Map(Array.from(lines, ([, inode, name]) => [name!, inode!]))
    for (const name of Fs.readdirSync(directory)) {
      const path = join(directory, name)
      if (entries.get(name) !== inodeOf(path)) Fs.rmSync(path, { recursive: true })
    }
    for (const [name, inode] of entries) {
      const [path, link] = [join(directory, name), join(records, `${inode}.link`)]
      if (!Fs.existsSync(link)) {
        survivors.push(...yield* restore(records, path, tears))
        continue
      }
      if (!Fs.existsSync(path)) Fs.linkSync(link, path)
      const bytes = tears ? yield* tear(syncedOf(inode), Fs.readFileSync(path)) : syncedOf(inode)
      for (const target of [path, join(records, `${inode}.synced`)]) Fs.writeFileSync(target, bytes)
      survivors.push(inode)
    }
    return survivors
  }
)

const pageBytes = 4_096

/** Takes the file's length, and each of its pages, from either version. */
const tear = Effect.fnUntraced(function*(synced: Buffer, written: Buffer) {
  const bytes = Buffer.alloc(((yield* Random.nextBoolean) ? synced : written).length)
  synced.copy(bytes)
  for (let at = 0; at < Math.min(bytes.length, written.length); at += pageBytes) {
    if (yield* Random.nextBoolean) written.copy(bytes, at, at, Math.min(at + pageBytes, written.length))
  }
  return bytes
})
