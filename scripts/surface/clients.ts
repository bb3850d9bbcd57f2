/**
 * The public APIs of the Python and Go packages. Listing them needs the tools of those languages, so they have their
 * own snapshot, which `npm run check -- clients` verifies.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { exec, goPackage, kubernetesModule, pythonPackage } from "../packages/tools.ts"
import { snapshotDirectory, type Surface } from "./Snapshot.ts"

export const clientsDirectory = join(snapshotDirectory, "../clients")

/** The programs that list the APIs. */
export const apiListers = join(import.meta.dirname, "clients")

const linesOf = (output: string): ReadonlyArray<string> => output.trimEnd().split("\n")

const goApi = (module: string): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(exec(module, ["go", "run", join(apiListers, "go_api.go")]), linesOf)

export const clientsSurface = (python: string): Effect.Effect<Surface> =>
  Effect.all({
    python: Effect.map(
      exec(pythonPackage, [python, join(apiListers, "python_api.py")], { PYTHONPATH: "src" }),
      linesOf
    ),
    go: goApi(goPackage)
  })

/** The adapter is a separate module. */
export const kubernetesSurface: Effect.Effect<Surface> = Effect.all({ "go-kubernetes": goApi(kubernetesModule) })
