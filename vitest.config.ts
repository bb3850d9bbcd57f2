/**
 * `unit` is everything that needs no `holdfast` process of its own and runs as wide as the machine is, with `heap`
 * beside it; `e2e` starts such processes, so it comes after and runs four files at a time.
 */
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { defineConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

// `.ci/run` counts tests in this report; nobody else asks for it.
const report = process.env["HOLDFAST_TEST_REPORT"]

/** Tests that start the `holdfast` command, which is built once for all of them. */
const withProcesses = [
  "test/e2e/**/*.test.ts",
  "test/cli/run/{AtLeast,Run}.test.ts",
  "test/cli/shell.test.ts",
  "test/examples/**/*.test.ts"
]

/** Tests that ask V8 how much memory something takes: what other tests leave in their process would count too. */
const withOwnHeap = ["test/lock/RecordList.test.ts", "test/cli/daemon/HeapBudget.test.ts"]

/**
 * What takes longest, in the order in which it begins. Begun last, each would keep one core busy and the other idle.
 * Those that mostly wait, for connections and leases, stand between those that compute.
 */
const longest = [
  "transport/TransportTls",
  "sim/core",
  "cluster/RandomFaults",
  "lock/LockTable.model",
  "sim/nodes",
  "sim/shrinking",
  "client/promise",
  "transport/TransportTcp",
  "launcher",
  "client/Faults",
  "cluster/Members",
  "cli/key",
  "cluster/Leases",
  "cli/run/Supervisor",
  // With processes of `holdfast`.
  "cli/run/Run",
  "e2e/Dev",
  "e2e/Encrypted",
  "e2e/Chaos",
  "e2e/Dashboard",
  "e2e/Learn",
  "e2e/Disks",
  "e2e/Package",
  "e2e/Rejoin",
  "examples/examples",
  "cli/run/AtLeast",
  "e2e/Login",
  "cli/shell",
  "e2e/Cluster",
  "e2e/Client",
  "e2e/Operations"
].map((name) => join(import.meta.dirname, `test/${name}.test.ts`))

/** Vitest knows how long each file took the last time, but in a new clone there was none. */
class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    const rankOf = ({ moduleId }: TestSpecification) => {
      const at = longest.indexOf(moduleId)
      return at === -1 ? longest.length : at
    }
    // oxlint-disable-next-line unicorn/no-array-sort -- it is a method of Vitest and sorts no array in place
    return (await super.sort(files)).toSorted((one, other) => rankOf(one) - rankOf(other))
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    reporters: report === undefined ? ["default"] : ["default", "json"],
    ...(report === undefined ? {} : { outputFile: { json: report } }),
    projects: [
      {
        resolve: {
          alias: [
            // The example of a test imports the package by its name.
            { find: /^holdfast\/(.+)$/, replacement: join(import.meta.dirname, "src/$1.ts") },
            // Only `@effect/vitest` imports it so.
            { find: "effect/testing/TestClock", replacement: join(import.meta.dirname, "test/support/PatientClock.ts") }
          ]
        },
        test: {
          name: "unit",
          // Or the second alias would not concern it.
          server: { deps: { inline: ["@effect/vitest"] } },
          include: ["test/**/*.test.ts", "examples/*.test.ts"],
          exclude: [...withProcesses, ...withOwnHeap, "test/deploy/containers/**"],
          // No test needs many seconds; a machine that is busy with other things may take a minute for them.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          // Some tests wait for real time to pass: one file more than there are cores keeps the cores busy meanwhile.
          maxWorkers: availableParallelism() + 1,
          // To load effect anew for each file costs more than most files' tests. No test leaves anything in a module.
          isolate: false,
          sequence: { groupOrder: 0 }
        }
      },
      {
        test: {
          name: "heap",
          include: withOwnHeap,
          testTimeout: 120_000,
          maxWorkers: availableParallelism() + 1,
          sequence: { groupOrder: 0 }
        }
      },
      {
        test: {
          name: "e2e",
          include: withProcesses,
          globalSetup: "test/e2e/harness/build.ts",
          // Whole clusters wait for much of their time: four at a time keep two cores busy, one of each of four files.
          maxConcurrency: 1,
          maxWorkers: 4,
          isolate: false,
          testTimeout: 120_000,
          hookTimeout: 120_000,
          sequence: { groupOrder: 1 }
        }
      }
    ]
  }
})
