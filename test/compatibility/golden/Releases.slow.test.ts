/** A data directory and a backup of each release open whole. `generate/data.ts` records them. */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, readFileSync } from "node:fs"
import { earlierReleases } from "../../../src/data/Releases.ts"
import { answer } from "../../../src/lock/LockQuery.ts"
import * as Backup from "../../../src/node/backup/Backup.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { tempDir } from "../../support/TempDir.ts"
import { newClusterKey, pathsOf, readingsOf, withoutElapsedTimes } from "./Readings.ts"

describe.each(earlierReleases)("The data of $name", (release) => {
  const paths = pathsOf(release)
  const recorded = JSON.parse(readFileSync(paths.readings, "utf8"))

  // A response may gain fields, so objects are matched by the recorded fields. Arrays must match in full.
  it.live("a node on the data directory responds as the release did, also after a restart", () =>
    Effect.gen(function*() {
      const dataDir = yield* tempDir
      cpSync(paths.data, dataDir, { recursive: true })
      const { clusterKeyFile, key } = yield* newClusterKey
      const read = Effect.flatMap(
        RealNode.start(dataDir, { clusterKeyFile }),
        ({ etcd, http }) => readingsOf(release, http, etcd, key)
      )
      for (let start = 0; start < 2; start++) expect(yield* Effect.scoped(read)).toMatchObject(recorded)
    }))

  it.effect("the backup has the locks and sessions that the release reported", () =>
    Effect.gen(function*() {
      const { table } = yield* Backup.read(paths.backup)
      const page = { limit: 100, cursor: null }
      const locks = answer(table, { _tag: "Locks", prefix: "", ...page }, table.time)
      assert.isAtLeast(recorded["v1/locks"].locks.length, 3)
      expect(withoutElapsedTimes(locks)).toMatchObject(recorded["v1/locks"])
      const sessions = answer(table, { _tag: "Sessions", ...page }, table.time)
      expect(withoutElapsedTimes(sessions)).toMatchObject(recorded["v1/sessions"])
    }))
})
