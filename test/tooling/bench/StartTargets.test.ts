/** Tests how the start benchmark compares its results with the targets. */
import { assert, describe, it } from "@effect/vitest"
import { cellsOf, misses, names, type Row } from "../../../bench/start/Targets.ts"

const node: Row = { program: "node", hasKey: false, millis: [40, 80, 40], megabytes: [44] }
const rpc: Row = { program: names.rpc, runtime: "node", hasKey: false, millis: [360, 720, 360], megabytes: [92] }

describe("the targets of the start benchmark", () => {
  it("a program at its targets misses none", () => assert.isEmpty(misses([node, rpc])))

  it("a program above its targets misses each", () =>
    assert.deepStrictEqual(misses([node, { ...rpc, millis: [364, 728, 360], megabytes: [93] }]), [
      "TypeScript over RPC takes 9.10 times as long as its runtime, not 9",
      "TypeScript over RPC needs 93.0 MB, not 92"
    ]))

  it("a program with a key is compared with the runtime of its own series", () => {
    const withKey = [{ ...node, millis: [50, 50, 50] }, { ...rpc, millis: [300, 300, 300] }]
    const [, line] = cellsOf([node, rpc, ...withKey.map((row) => Object.assign(row, { hasKey: true }))])
    assert.deepStrictEqual(line, [names.rpc, "360", "9.0", "92", "300", "6.0", "92"])
  })
})
