/**
 * Tests the diagnosis of corrupt data over time.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Environment } from "../../src/node/Environment.ts"
import { Corruptions, StartupCorruption } from "../../src/node/integrity/Corruptions.ts"
import { NodeMetrics } from "../../src/node/metrics/NodeMetrics.ts"
import { failure } from "../../src/storage/snapshots/SnapshotErrors.ts"
import { makeLogs } from "../transport/Logs.ts"

const make = (atStartup: StartupCorruption | null) => {
  const clock = { millis: 0 }
  const config = { nodeId: "n1" } as Environment["config"]
  const metrics = new NodeMetrics(0)
  const corruptions = new Corruptions({ config, metrics, now: () => clock.millis }, atStartup)
  return { clock, corruptions, metrics, messages: () => corruptions.diagnoses.map(({ message }) => message) }
}

describe("Corruptions", () => {
  it("a repair is reported for a day", () => {
    const { clock, messages } = make({ store: "snapshot", hasRejoined: true })
    clock.millis = 86_399_999
    assert.deepStrictEqual(messages(), ["n1: its corrupt snapshot was repaired 23 hours ago; check the disk"])
    clock.millis += 1
    assert.deepStrictEqual(messages(), [])
  })

  it.effect("a finding counts once until its repair succeeds, and each attempt is logged with its reason", () =>
    Effect.gen(function*() {
      const [{ clock, corruptions, messages, metrics }, logs] = [make(yield* StartupCorruption), makeLogs()]
      corruptions.resolve("log")
      assert.isEmpty(messages())
      yield* Effect.flip(logs.keep(corruptions.repair("log", "checksum", Effect.fail(failure("full", "log", "")))))
      expect(corruptions.diagnoses)
        .toMatchObject([{ cause: "corruption", message: "n1: its stored log is corrupt, and is not repaired yet" }])
      clock.millis = 500
      yield* logs.keep(corruptions.repair("log", "checksum", Effect.void))
      expect(messages()).toEqual(["n1: its corrupt log was repaired 0 ms ago; check the disk"])
      expect([metrics.diskCorruptions.log, metrics.diskRepairs.log]).toEqual([1, 1])
      expect(logs.lines.slice(1)).toMatchObject([
        { message: "failed to rewrite the corrupt log", annotations: { reason: expect.stringContaining("is full") } },
        { message: "the stored log is corrupt; rewriting it from memory", annotations: { reason: "checksum" } },
        { message: "rewrote the corrupt log; check the disk" }
      ])
    }))

  it("a node that waits to rejoin stays corrupt, although its new store is intact", () => {
    const { corruptions, messages } = make({ store: "log", hasRejoined: false })
    corruptions.resolve("log")
    assert.deepStrictEqual(messages(), [
      "n1: its stored log is corrupt, and the node is waiting to rejoin as a new member"
    ])
  })

  it.effect("a snapshot that is found corrupt during a repair of the log is still reported after that repair", () =>
    Effect.gen(function*() {
      const { corruptions, messages, metrics } = make(null)
      yield* makeLogs().keep(corruptions.repair("log", "checksum", Effect.sync(() => corruptions.add("snapshot"))))
      expect(messages()).toEqual(["n1: its stored snapshot is corrupt, and is not repaired yet"])
      expect(metrics.diskRepairs).toEqual({ log: 1, snapshot: 0 })
    }))
})
