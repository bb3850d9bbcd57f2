/** Instruction counts differ between releases of Node, so the measured processes run the release of the baseline. */
import { outputSync } from "../../test/support/Process.ts"

export const version = "26.15.1"

let path: string | undefined

/** Returns the path of the executable. The first use on a machine downloads it from npm. */
export const executable = (): string => {
  const build = `node-${process.platform}-${process.arch}@${version}`
  return path ??= outputSync("npx", ["--yes", "--package", build, "node", "--print", "process.execPath"]).trim()
}
