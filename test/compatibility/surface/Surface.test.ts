/**
 * Every public name in `snapshot/` still exists, unchanged. Additions pass. See `docs/internals/protocol.md`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { openApiEntries } from "../../../scripts/surface/openApi.ts"
import { difference, readSnapshot, recordAdditions, snapshotDirectory } from "../../../scripts/surface/Snapshot.ts"
import { currentSurface } from "../../../scripts/surface/surface.ts"
import { tempDir } from "../../support/TempDir.ts"

describe("the public surface", () => {
  it("every public name in the recorded snapshot still exists unchanged", async () => {
    const recorded = readSnapshot(snapshotDirectory)
    const current = await currentSurface(recorded)
    assert.sameMembers(Object.keys(recorded), Object.keys(current))
    assert.deepStrictEqual(difference(recorded, current), [], "released entries were removed or changed")
  })
})

describe("recordAdditions", () => {
  const snapshot = Effect.tap(
    tempDir,
    (directory) => Effect.sync(() => writeFileSync(join(directory, "cli.txt"), "b\n"))
  )

  it.effect("recordAdditions adds new entries in sorted order, and returns them", () =>
    Effect.map(snapshot, (directory) => {
      assert.deepStrictEqual(recordAdditions(directory, { cli: ["b", "a", "a"] }), ["cli: a"])
      assert.deepStrictEqual(readSnapshot(directory), { cli: ["a", "b"] })
    }))

  it.effect("recordAdditions throws and writes nothing if an entry was renamed", () =>
    Effect.map(snapshot, (directory) => {
      assert.throws(() => recordAdditions(directory, { cli: ["c"] }), "cli: b")
      assert.deepStrictEqual(readSnapshot(directory), { cli: ["b"] })
    }))
})

describe("openApiEntries", () => {
  const surfaceOf = (Lock: object) => ({ http: openApiEntries({ paths: {}, components: { schemas: { Lock } } }) })
  const mode = { type: "string", enum: ["shared"], description: "The mode." }
  const released = surfaceOf({ properties: { mode } })

  it("adding a field or an enum value, or rewording a description, is not a breaking change", () => {
    const extended = { mode: { ...mode, enum: ["exclusive", "shared"], description: "Reworded." }, ttlMs: mode }
    assert.deepStrictEqual(difference(released, surfaceOf({ properties: extended })), [])
  })

  it("renaming an OpenAPI field is reported as a breaking change", () => {
    const renamed = surfaceOf({ properties: { kind: mode } })
    assert.include(difference(released, renamed), "http: schemas Lock .mode/type: \"string\"")
  })
})
