/**
 * Combines the public Python and Go tests of a source tree with the current packages and their current test harness.
 * The tests are not edited, and no private test is present.
 */
import { Effect } from "effect"
import { cpSync, globSync } from "node:fs"
import { basename, join } from "node:path"
import { root } from "../../../scripts/packages/tools.ts"
import { tempDir } from "../../support/TempDir.ts"

const layouts = {
  python: { publicTests: ["tests/public/*.py"], isTest: /^test_/ },
  go: {
    publicTests: ["**/{public_*,example}_test.go", "holdfasttest/*_test.go"],
    isTest: /^(?!export_|helpers_|harness_|stream_harness_|simulation_).*_test\.go$/
  }
}

/** Returns a temporary copy of the current package whose only tests are the public tests of `tree`. */
export const withPublicTestsOf = Effect.fnUntraced(function*(tree: string, language: keyof typeof layouts) {
  const { isTest, publicTests } = layouts[language]
  const directory = yield* tempDir
  const filter = (path: string) => !isTest.test(basename(path)) && !basename(path).startsWith(".")
  cpSync(join(root, "clients", language), directory, { recursive: true, filter })
  const source = join(tree, "clients", language)
  const files = globSync(publicTests, { cwd: source })
  if (files.length === 0) throw new Error(`${source} has no public tests`)
  for (const file of files) cpSync(join(source, file), join(directory, file))
  return directory
})
