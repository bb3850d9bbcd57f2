/**
 * A disk whose syncs, writes and reads a test can delay or hang, for any server. `slow-disk.c` intercepts the system
 * calls. Requires Linux 5.19 and a C compiler, but not root.
 */
import { Effect } from "effect"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { outputSync } from "./Process.ts"
import { tempDir } from "./TempDir.ts"

/** In the order of `enum kind` in `slow-disk.c`. */
const kinds = ["sync", "write", "read"] as const

type Kind = typeof kinds[number]

/** The delay of each call in milliseconds. With `Infinity`, the call hangs. The default is no delay. */
export type Delays = { readonly [K in Kind]?: number }

export interface SlowDisk {
  /** The command prefix that puts a server's `--data-dir=DIRECTORY` on this disk, for the `within` of a node. */
  readonly within: ReadonlyArray<string>
  /** Replaces the delays, also for the calls that are waiting. The delays persist across restarts. */
  readonly delay: (delays: Delays) => Effect.Effect<void>
  /** Fails every write with `ENOSPC`, until the next `delay` or `heal`. */
  readonly fill: Effect.Effect<void>
  readonly heal: Effect.Effect<void>
  /** How many calls have been delayed so far, including those that are still waiting. */
  readonly delayedCalls: Effect.Effect<{ readonly [K in Kind]: number }>
}

export interface Options {
  /** Intercepts only syncs, which adds no overhead to the process's sockets. */
  readonly syncsOnly?: boolean
}

/** The offsets in `struct control` of the fields for a power loss. */
export const offsets = { syncsUntilLoss: 28, skipped: 32 }
const controlBytes = 64
const delayMillisMax = 2 ** 32 - 1

type Build = { readonly program: string; readonly obstacle: null } | { readonly obstacle: string }

/** Compiles the injector, and checks that the kernel accepts its filter. */
const compile = (): Build => {
  if (process.platform !== "linux") return { obstacle: "the disk fault injector requires Linux" }
  const directory = mkdtempSync(join(tmpdir(), "holdfast-slow-disk-"))
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }))
  const [program, control] = [join(directory, "slow-disk"), join(directory, "control")]
  const source = join(import.meta.dirname, "slow-disk.c")
  try {
    outputSync("cc", ["-std=gnu23", "-O2", "-Wall", "-Wextra", "-Werror", "-o", program, source])
    writeFileSync(control, new Uint8Array(controlBytes))
    outputSync(program, [control, "all", "true", `--data-dir=${directory}`])
    return { program, obstacle: null }
  } catch (error) {
    return { obstacle: `the disk fault injector requires a C compiler and Linux 5.19: ${String(error).trim()}` }
  }
}

let cached: Build | undefined
const build = (): Build => cached ??= compile()

/** The reason why slow disks are unavailable, or null if they are available. */
export const obstacle = (): string | null => build().obstacle

/** Creates a control file in a directory of its own. Dies if there is an `obstacle`. */
export const injector = Effect.fnUntraced(function*(mode: "syncs" | "all" | "record") {
  const built = build()
  if (built.obstacle !== null) return yield* Effect.die(new Error(built.obstacle))
  const control = join(yield* tempDir, "control")
  writeFileSync(control, new Uint8Array(controlBytes))
  return { control, within: [built.program, control, mode] }
})

/** A healthy disk. Dies if there is an `obstacle`. */
export const make = Effect.fnUntraced(function*({ syncsOnly = false }: Options = {}) {
  const { control, within } = yield* injector(syncsOnly ? "syncs" : "all")
  const configure = (delays: Delays, isFull: boolean) =>
    Effect.sync(() => {
      if (syncsOnly && (isFull || (delays.write ?? delays.read) !== undefined)) {
        throw new Error("this disk intercepts only syncs")
      }
      const millis = kinds.map((kind) => Math.min(delays[kind] ?? 0, delayMillisMax))
      // The injector has mapped the file, so it must not be truncated.
      writeFileSync(control, Uint32Array.of(...millis, Number(isFull)), { flag: "r+" })
    })
  return {
    within,
    delay: (delays) => configure(delays, false),
    fill: configure({}, true),
    heal: configure({}, false),
    delayedCalls: Effect.sync(() => {
      const words = new Uint32Array(Uint8Array.from(readFileSync(control)).buffer)
      const [sync = 0, write = 0, read = 0] = words.subarray(kinds.length + 1)
      return { sync, write, read }
    })
  } satisfies SlowDisk as SlowDisk
})
