/**
 * The public APIs of the Python and Go packages. Listing them needs the tools of those languages, so they have their
 * own snapshot, which `npm run check -- clients` verifies.
 */
import { Effect, Record } from "effect"
import assert from "node:assert/strict"
import { join } from "node:path"
import { exec, goPackage, kubernetesModule, pythonPackage } from "../packages/tools.ts"
import { difference, readSnapshot, snapshotDirectory, type Surface } from "./Snapshot.ts"

export const clientsDirectory = join(snapshotDirectory, "../clients")

/** The programs that list the APIs. */
export const apiListers = join(import.meta.dirname, "clients")

const linesOf = (output: string): ReadonlyArray<string> => output.trimEnd().split("\n")

const goApi = (module: string): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(exec(module, ["nice", "go", "run", join(apiListers, "go_api.go")]), linesOf)

export const clientsSurface = (python: string): Effect.Effect<Surface> =>
  Effect.all({
    python: Effect.map(
      exec(pythonPackage, [python, join(apiListers, "python_api.py")], { PYTHONPATH: "src" }),
      linesOf
    ),
    go: goApi(goPackage)
  })

/** The adapter is a separate module, and needs a later Go than the client does. */
export const kubernetesSurface: Effect.Effect<Surface> = Effect.all({ "go-kubernetes": goApi(kubernetesModule) })

/** Fails unless the given sections equal their snapshot. An unrecorded addition would be released unprotected. */
export const checkSurface = (surface: Effect.Effect<Surface>): Effect.Effect<void> =>
  Effect.map(surface, (current) => {
    const recorded = Record.filter(readSnapshot(clientsDirectory), (_, section) => section in current)
    const changes = [
      ...difference(recorded, current).map((entry) => `removed or changed: ${entry}`),
      ...difference(current, recorded).map((entry) => `not recorded: ${entry}`)
    ]
    const hint = "To record additions, run `npx node scripts/surface/main.ts --clients`."
    assert.ok(changes.length === 0, [...changes, hint].join("\n"))
  })
