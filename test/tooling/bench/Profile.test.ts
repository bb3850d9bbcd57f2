/**
 * Tests the attribution of V8 profile time to functions and components.
 */
import { assert, describe, it } from "@effect/vitest"
import { hottest, layerOf, shares } from "../../../bench/profile/Components.ts"
import { type CpuProfile, selfTimes } from "../../../bench/profile/CpuProfile.ts"

const frame = (functionName: string, url = "") => ({ functionName, url, lineNumber: 0 })

const log = "file:///x/src/node/logstore/Transaction.ts"
const core = "file:///x/src/raft/RaftCore.ts"

/** The root calls a transaction, which calls into SQLite, and the core; the rest of the time is idle. */
const profile: CpuProfile = {
  nodes: [
    { id: 1, callFrame: frame("(root)"), children: [2, 4, 5, 6] },
    { id: 2, callFrame: frame("commit", log), children: [3] },
    { id: 3, callFrame: frame("run") },
    { id: 4, callFrame: frame("step", core) },
    { id: 5, callFrame: frame("(idle)") },
    { id: 6, callFrame: frame("(garbage collector)") }
  ],
  samples: [2, 3, 4, 3, 6, 5, 5],
  timeDeltas: [7, 100, 200, 50, 200, 50, 400]
}

describe("self times", () => {
  it("self time runs from one sample to the next, and is summed per function", () =>
    assert.deepStrictEqual(
      selfTimes(profile).map(({ frame, micros }) => [frame.functionName, micros]),
      [["run", 400], ["(idle)", 400], ["commit", 100], ["step", 50], ["(garbage collector)", 50]]
    ))

  it("a native function's time is attributed to its caller, but a V8 pseudo-frame's time is not", () => {
    const owners = selfTimes(profile).map(({ frame, owner }) => [frame.functionName, owner.functionName])
    assert.deepInclude(owners, ["run", "commit"])
    assert.deepInclude(owners, ["(garbage collector)", "(garbage collector)"])
  })
})

describe("layers", () => {
  it("the time shares of all layers add up to the total", () =>
    assert.deepStrictEqual(shares(selfTimes(profile)), [
      { name: "log (SQLite, with its sync)", share: 0.5 },
      { name: "idle", share: 0.4 },
      { name: "Raft core", share: 0.05 },
      { name: "garbage collection", share: 0.05 }
    ]))

  it("a frame's layer is determined by its source location, preferring the more specific pattern", () => {
    const layers = [
      "file:///x/src/node/transport/Inlet.ts",
      "file:///x/src/node/Turn.ts",
      "file:///x/node_modules/effect/dist/rpc/RpcClient.js",
      "file:///x/node_modules/effect/dist/Fiber.js",
      "node:_http_server",
      "node:net",
      "node:zlib"
    ].map((url) => layerOf(frame("f", url)))
    assert.deepStrictEqual(layers, [
      "transport between nodes",
      "node (turns, codec)",
      "effect: RPC",
      "effect: fibers and other",
      "Node: HTTP",
      "Node: sockets and streams",
      "Node: other"
    ])
  })

  it("the hottest functions are listed with their locations, or their callers' if they are native", () =>
    assert.deepStrictEqual(hottest(selfTimes(profile), 2), [
      { name: "run, native, for src/node/logstore/Transaction.ts:1", share: 0.4 },
      { name: "commit, src/node/logstore/Transaction.ts:1", share: 0.1 }
    ]))
})
