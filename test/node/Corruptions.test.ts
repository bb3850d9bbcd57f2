/**
 * Tests the diagnosis of corrupt data over time.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Environment } from "../../src/node/Environment.ts"
import { Corruptions, type StartupCorruption } from "../../src/node/integrity/Corruptions.ts"
import { NodeMetrics } from "../../src/node/metrics/NodeMetrics.ts"

const make = (atStartup: StartupCorruption) => {
  const clock = { millis: 0 }
  const config = { nodeId: "n1" } as Environment["config"]
  const corruptions = new Corruptions({ config, metrics: new NodeMetrics(0), now: () => clock.millis }, atStartup)
  return { clock, corruptions, messages: () => corruptions.diagnoses.map(({ message }) => message) }
}

describe("Corruptions", () => {
  it("a repair is reported for a day", () => {
    const { clock, messages } = make({ store: "snapshot", hasRejoined: true })
    clock.millis = 86_399_999
    assert.deepStrictEqual(messages(), ["n1: its corrupt snapshot was repaired 23 hours ago; check the disk"])
    clock.millis += 1
    assert.deepStrictEqual(messages(), [])
  })

  it("a node that waits to rejoin stays corrupt, although its new store is intact", () => {
    const { corruptions, messages } = make({ store: "log", hasRejoined: false })
    corruptions.resolve("log")
    assert.deepStrictEqual(messages(), [
      "n1: its stored log is corrupt, and the node is waiting to rejoin as a new member"
    ])
  })
})
