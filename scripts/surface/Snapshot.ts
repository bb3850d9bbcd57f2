/**
 * The committed snapshot of the public surface: one sorted text file per section, and one independent fact per line.
 * A compatible change therefore only adds lines, and any other change removes at least one.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

/** The entries of each section. */
export type Surface = Readonly<Record<string, ReadonlyArray<string>>>

export const snapshotDirectory = join(import.meta.dirname, "../../test/compatibility/surface/snapshot")

export const readSnapshot = (directory: string): Surface =>
  Object.fromEntries(
    readdirSync(directory).map((file) => [
      basename(file, ".txt"),
      readFileSync(join(directory, file), "utf8").split("\n").filter((line) => line !== "")
    ])
  )

/** The entries of `surface` that `other` lacks, each prefixed with its section. */
export const difference = (surface: Surface, other: Surface): ReadonlyArray<string> =>
  Object.entries(surface).flatMap(([section, entries]) => {
    const present = new Set(other[section])
    return [...new Set(entries)].filter((entry) => !present.has(entry)).map((entry) => `${section}: ${entry}`)
  })

/** Adds the new entries to the snapshot and returns them. Throws, and writes nothing, if an entry would be lost. */
export const recordAdditions = (directory: string, current: Surface): ReadonlyArray<string> => {
  const recorded = readSnapshot(directory)
  const lost = difference(recorded, current)
  if (lost.length > 0) throw new Error(["Released entries were removed or changed:", ...lost].join("\n  "))
  for (const [section, entries] of Object.entries(current)) {
    writeFileSync(
      join(directory, `${section}.txt`),
      [...new Set(entries)].toSorted().map((line) => `${line}\n`).join("")
    )
  }
  return difference(current, recorded)
}
