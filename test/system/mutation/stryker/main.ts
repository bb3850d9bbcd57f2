/** `main.ts SOURCES` starts Vitest with `Runner.ts`. `SOURCES` is a JSON file with the instrumented code by path. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { startVitest } from "vitest/node"
import { inProcess } from "../../../../vitest.config.ts"

const sources: Readonly<Record<string, string>> = JSON.parse(readFileSync(process.argv[2]!, "utf8"))

// Vitest starts a worker only for a test file. The runner never loads this one.
const { resolve, test } = inProcess("mutation", ["test/tidy.test.ts"], [])
const runner = join(import.meta.dirname, "Runner.ts")

await startVitest(
  [],
  { config: false, run: true },
  {
    resolve,
    test: { ...test, runner, pool: "threads", maxConcurrency: 1, disableConsoleIntercept: true },
    plugins: [{
      name: "stryker",
      enforce: "pre",
      load: (path) => sources[path],
      // Vitest caches a module by its content on the disk, which is the same for all areas.
      configureVitest: ({ defineCacheKeyGenerator }) => defineCacheKeyGenerator(({ id }) => sources[id])
    }]
  }
)
