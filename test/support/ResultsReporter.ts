/** A Vitest reporter that appends each test's state and name to a file, from which `.ci/steps.sh` counts the tests. */
import { appendFileSync } from "node:fs"
import type { Reporter, TestModule } from "vitest/node"

const linesOf = (module: TestModule): ReadonlyArray<string> => {
  const lines = Array.from(module.children.allTests(), (test) => {
    const { state } = test.result()
    // A test stays pending if its worker dies.
    return `${state === "pending" ? "failed" : state} ${module.relativeModuleId} > ${test.fullName}`
  })
  const hasOtherFailure = !module.ok() && !lines.some((line) => line.startsWith("failed"))
  return hasOtherFailure ? [...lines, `failed ${module.relativeModuleId}`] : lines
}

export const resultsReporter = (file: string): Reporter => ({
  onTestRunEnd: (modules) =>
    appendFileSync(file, modules.flatMap(linesOf).map((line) => `${line.replaceAll(/[^ -~]/g, "?")}\n`).join(""))
})
