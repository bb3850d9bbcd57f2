/**
 * The Vitest configuration for the tests of the previous release. The test supplies the directory and the files.
 */
import { join } from "node:path"
import { defineConfig } from "vitest/config"

const root = join(import.meta.dirname, "../../../..")

export default defineConfig({
  root,
  resolve: { alias: { "effect/testing/TestClock": join(root, "test/support/PatientClock.ts") } },
  test: {
    // Node loads the source faster than Vitest does.
    server: { deps: { inline: ["@effect/vitest"], external: [/(?<!\.test|inCluster)\.ts$/] } },
    env: { NODE_COMPILE_CACHE: join(root, "node_modules/.cache/node"), NODE_NO_WARNINGS: "1" },
    isolate: false,
    maxWorkers: 1,
    // Some released tests hold a lease of one second in real time, which a busy machine can miss.
    retry: 2,
    testTimeout: 120_000,
    hookTimeout: 120_000,
    reporters: ["dot"],
    silent: "passed-only"
  }
})
