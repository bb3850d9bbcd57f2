/**
 * Enforces the structure of a node: its parts keep their state private and do not depend on the record that wires them.
 */
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

const cwd = join(import.meta.dirname, "..", "..", "src")

const filesMatching = (pattern: RegExp): Array<string> =>
  globSync("{node,older,server}/**/*.ts", { cwd }).filter((path) => pattern.test(readFileSync(join(cwd, path), "utf8")))

describe("Replica", () => {
  it("ReplicaAssembly.ts is imported only by the modules that assemble, drive or report on a whole node", () => {
    assert.sameMembers(filesMatching(/\/ReplicaAssembly\.ts"/), [
      "node/RaftNode.ts",
      "node/Role.ts",
      "node/ClusterInit.ts",
      "node/TurnRunner.ts",
      "node/Dispatcher.ts",
      "node/Turn.ts",
      "node/NodeStatus.ts",
      "node/health/HealthMonitor.ts",
      "node/metrics/MetricsSample.ts"
    ])
  })

  it("only Turn.ts assigns to the fields of a Replica", () => {
    assert.deepStrictEqual(filesMatching(/\breplica\.[\w.]+ (=|\+=|-=|\?\?=) /), ["node/Turn.ts"])
  })
})
