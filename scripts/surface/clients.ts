/**
 * The public APIs of the Python and Go packages. Listing them needs the tools of those languages, so they have their
 * own snapshot, which `npm run check -- clients` verifies.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { join } from "node:path"
import { exec, goPackage, pythonPackage } from "../clients/tools.ts"
import { difference, readSnapshot, snapshotDirectory, type Surface } from "./Snapshot.ts"

export const clientsDirectory = join(snapshotDirectory, "../clients")

/** The programs that list the APIs. */
export const apiListers = join(import.meta.dirname, "clients")

const linesOf = (output: string): ReadonlyArray<string> => output.trimEnd().split("\n")

export const clientsSurface = (python: string): Effect.Effect<Surface> =>
  Effect.all({
    python: Effect.map(
      exec(pythonPackage, [python, join(apiListers, "python_api.py")], { PYTHONPATH: "src" }),
      linesOf
    ),
    go: Effect.map(exec(goPackage, ["nice", "go", "run", join(apiListers, "go_api.go")]), linesOf)
  })

export const checkClientsSurface = (python: string): Effect.Effect<void> =>
  Effect.map(clientsSurface(python), (current) => {
    assert.deepEqual(
      difference(readSnapshot(clientsDirectory), current),
      [],
      "released entries were removed or changed"
    )
  })
