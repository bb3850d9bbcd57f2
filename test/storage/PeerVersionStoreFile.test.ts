/** Tests the file in which a node keeps the versions of its peers. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { join } from "node:path"
import { NodeId, StoreId } from "../../src/raft/Membership.ts"
import * as LogStoreMemory from "../../src/storage/log/LogStoreMemory.ts"
import { PeerVersionStore } from "../../src/storage/PeerVersionStore.ts"
import * as PeerVersionStoreFile from "../../src/storage/PeerVersionStoreFile.ts"
import { outputSync } from "../support/Process.ts"
import { tempDir } from "../support/TempDir.ts"
import { untilTrue } from "../support/Until.ts"

const records = (boots: number) => [{ storeId: StoreId.make("store"), boots, protocol: 6, memoryLimit: 1_000 }]

const setUp = Effect.map(tempDir, (dataDir) => {
  const warnings: Array<string> = []
  const layer = PeerVersionStoreFile.layer({ dataDir }).pipe(
    Layer.provide(LogStoreMemory.layer({ nodeId: NodeId.make("n1") })),
    Layer.provide(Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))]))
  )
  const use = <A>(run: (store: PeerVersionStore["Service"]) => Effect.Effect<A>) =>
    Effect.provide(Effect.flatMap(PeerVersionStore, run), layer, { local: true })
  const recovered = use((store) => Effect.succeed(store.recovered))
  return { dataDir, path: join(dataDir, "peer-versions.json"), recovered, use, warnings }
})

describe("PeerVersionStoreFile", () => {
  it.effect("the last of many saves is recovered after a restart", () =>
    Effect.gen(function*() {
      const { dataDir, recovered, use, warnings } = yield* setUp
      assert.deepStrictEqual(yield* recovered, [])
      yield* use(({ save }) => Effect.sync(() => [1, 2, 3].forEach((boots) => save(records(boots)))))
      assert.deepStrictEqual(yield* recovered, records(3))
      assert.deepStrictEqual([readdirSync(dataDir), warnings], [["peer-versions.json"], []])
    }))

  it.effect("a corrupt file causes a warning, and no version is assumed", () =>
    Effect.gen(function*() {
      const { path, recovered, warnings } = yield* setUp
      writeFileSync(path, `{"peers":[{"storeId":"store"`)
      assert.deepStrictEqual(yield* recovered, [])
      assert.match(warnings.join(), /^cannot read .*peer-versions\.json/)
    }))

  it.effect("a failed write is logged once and retried", () =>
    Effect.gen(function*() {
      const { path, recovered, use, warnings } = yield* setUp
      mkdirSync(`${path}.part`)
      yield* use(Effect.fnUntraced(function*({ save }) {
        save(records(1))
        yield* untilTrue(() => warnings.length > 0)
        rmdirSync(`${path}.part`)
        yield* TestClock.adjust("5 seconds")
        yield* untilTrue(() => existsSync(path))
      }))
      assert.deepStrictEqual(yield* recovered, records(1))
      assert.lengthOf(warnings, 1)
    }))

  it.live("a write that hangs blocks neither further saves nor the shutdown", () =>
    Effect.gen(function*() {
      const { path, use } = yield* setUp
      // Opening a FIFO for writing blocks until it has a reader.
      outputSync("mkfifo", [`${path}.part`])
      yield* use(({ save }) => Effect.sync(() => [1, 2].forEach((boots) => save(records(boots)))))
      assert.isFalse(existsSync(path))
      assert.include(yield* Effect.promise(() => readFile(`${path}.part`, "utf8")), `"protocol":6`)
    }))
})
