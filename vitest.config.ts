/**
 * `npm test` runs the projects `unit` and `smoke`. `npm run test:integration` runs `schedules`, the long tests in
 * virtual time; `heap`; `real-time`, the tests with sockets, disks or third-party servers; and then `e2e`, which starts
 * `holdfast` processes. The projects `system` and `simulation` have the long suites, which `npm run check -- NAME` runs
 * one at a time.
 */
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { defineConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"
import { resultsReporter } from "./test/support/ResultsReporter.ts"

const resultsFile = process.env["TEST_RESULTS_FILE"]

/** Tests that start the `holdfast` command, which is built once for all of them. */
const withProcesses = ["test/scenarios/{e2e,examples}/**/*.test.ts", "test/**/*.e2e.test.ts"]

/** One test of a real cluster, so that `npm test` shows that the product starts. */
const smoke = ["test/scenarios/e2e/Cluster.test.ts"]

/** The long suites that need no `holdfast` command. */
const simulations = ["test/system/{explorer,load,mutants,mutation,sim}/*.test.ts"]

/** These suites mostly wait, so their tests, and the checks of the client packages, run concurrently. */
const clients = [
  "test/system/{conformance,random,recipes}/*.test.ts",
  "test/system/clients/Packages.test.ts",
  "test/system/manual/UseCases.test.ts"
]

/** Slow tests, most of which need the real clock. */
const withRealTime = ["test/**/*.slow.test.ts"]

/** Long fault schedules in virtual time, and the tests of the static checks. They would double `npm test`. */
const schedules = [
  "test/sim/{liveness,nodes,show,shrinking}.test.ts",
  "test/client/{Faults,ManyAcquires,SlowNodes}.test.ts",
  "test/client/manager/{Delays,Fleet}.test.ts",
  "test/scenarios/cluster/{Bootstrap,Disks,Divergence,Leases,Members,PeerLists,RandomFaults}.test.ts",
  "test/scenarios/cluster/{SlowNodes,StaleState,StreamingApi}.test.ts",
  "test/{layers,tidy}.test.ts"
]

/** Tests that measure V8's heap or count its steps, and therefore need their own process. */
const withOwnHeap = [
  "test/lock/Complexity.test.ts",
  "test/lock/RecordList.test.ts",
  "test/cli/daemon/LockStateMemoryLimit.test.ts",
  "test/client/RescheduledJobs.test.ts"
]

/**
 * The slowest files, in the order in which they start. Started last, each would leave all other cores idle. Files that
 * mostly wait alternate with files that compute.
 */
const longest = [
  "scenarios/e2e/Cluster",
  "transport/TransportTls.slow",
  "sim/core",
  "scenarios/cluster/RandomFaults",
  "lock/LockTable.model",
  "sim/nodes",
  "sim/shrinking",
  "client/promise.slow",
  "transport/TransportTcp.slow",
  "launcher.slow",
  "client/Faults",
  "scenarios/cluster/Members",
  "cli/key.slow",
  "sim/mutants",
  "scenarios/cluster/Leases",
  "cli/run/Supervisor.slow",
  // With `holdfast` processes.
  "cli/run/Run.e2e",
  "scenarios/e2e/Dev",
  "scenarios/e2e/Encrypted",
  "scenarios/e2e/Chaos",
  "scenarios/e2e/DashboardStates",
  "scenarios/e2e/Dashboard",
  "scenarios/e2e/Learn",
  "scenarios/e2e/Disks",
  "scenarios/e2e/Package",
  "scenarios/e2e/Rejoin",
  "scenarios/examples/examples",
  "cli/run/AtLeast.e2e",
  // Long after Encrypted, which compiles the same samples.
  "scenarios/e2e/OtherLanguages",
  "scenarios/e2e/Login",
  "cli/shell.e2e",
  "scenarios/e2e/Client",
  "scenarios/e2e/Operations"
].map((name) => join(import.meta.dirname, `test/${name}.test.ts`))

/** Vitest sorts by the durations of the previous run, which a fresh clone lacks. */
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

// The longest tests need over ten seconds of CPU time, and a busy machine may take a minute for them.
const timeouts = { testTimeout: 120_000, hookTimeout: 120_000 }

const setupFiles = ["test/support/PropertySeed.ts"]

// Each thread and process that runs the source would otherwise compile it again.
const env = { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/node") }

// One extra worker keeps the cores busy while a test waits.
const firstGroup = { maxWorkers: availableParallelism() + 1, sequence: { groupOrder: 0 } }

// Clusters mostly wait, so four files, with one test at a time each, keep two cores busy.
const secondGroup = { maxWorkers: 4, sequence: { groupOrder: 1 } }

// System tests hold short leases, so the files of a suite run in turn. Their programs and polls have shorter timeouts.
const systemGroup = { maxWorkers: 1, sequence: { groupOrder: 3 }, testTimeout: 1_800_000, hookTimeout: 1_800_000 }

const clientsGroup = { ...systemGroup, maxWorkers: 2, maxConcurrency: 16, sequence: { groupOrder: 2 } }

export const inProcess = (name: string, include: Array<string>, exclude: Array<string>) => ({
  resolve: {
    alias: [
      // The example test imports the package by name.
      { find: /^holdfast\/(.+)$/, replacement: join(import.meta.dirname, "src/$1.ts") },
      // Only `@effect/vitest` uses this import path.
      { find: "effect/testing/TestClock", replacement: join(import.meta.dirname, "test/support/PatientClock.ts") }
    ]
  },
  test: {
    name,
    include,
    exclude: [...exclude, ...withProcesses, ...withOwnHeap, "test/system/**"],
    ...timeouts,
    setupFiles,
    env,
    // Aliases apply only to inlined dependencies.
    server: { deps: { inline: ["@effect/vitest"] } },
    // Reloading Effect for each file would take longer than most files' tests. No test leaves state in a module.
    isolate: false,
    ...firstGroup
  }
})

const withCluster = (name: string, include: Array<string>, exclude: Array<string>, group: typeof firstGroup) => ({
  test: {
    name,
    include,
    exclude,
    ...timeouts,
    globalSetup: "test/support/build.ts",
    setupFiles: ["test/support/keepLogs.ts"],
    env,
    // These tests need no aliases, and Node loads the source faster than Vitest does.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    maxConcurrency: 1,
    isolate: false,
    ...group
  }
})

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    reporters: resultsFile ? ["default", resultsReporter(resultsFile)] : ["default"],
    projects: [
      inProcess("unit", ["test/**/*.test.ts", "examples/*.test.ts"], [...withRealTime, ...schedules]),
      inProcess("schedules", schedules, []),
      inProcess("real-time", withRealTime, []),
      // A background compiler would add code to the heap, and keep garbage alive, at unpredictable times.
      {
        test: {
          name: "heap",
          include: withOwnHeap,
          execArgv: ["--single-threaded"],
          ...timeouts,
          setupFiles,
          ...firstGroup
        }
      },
      // The smoke test mostly waits, so it shares the cores with the unit tests.
      withCluster("smoke", smoke, [], firstGroup),
      withCluster("e2e", withProcesses, smoke, secondGroup),
      withCluster("clients", clients, [], clientsGroup),
      withCluster("system", ["test/system/**/*.test.ts"], [...simulations, ...clients], systemGroup),
      { test: { name: "simulation", include: simulations, ...systemGroup } }
    ]
  }
})
