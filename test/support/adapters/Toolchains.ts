/** The prerequisites of the tests that build and run the Python, Go and Java clients. */
import { missingJava } from "../../../scripts/packages/maven.ts"
import { missingPython } from "../../../scripts/packages/tools.ts"
import type { Prerequisite } from "../Prerequisite.ts"
import { runSync } from "../Process.ts"

const obstacleOf = (missing: ReadonlyArray<string>) => missing.length === 0 ? null : `install ${missing.join(" and ")}`

export const pythonWith = (...modules: ReadonlyArray<string>): Prerequisite => () =>
  obstacleOf(missingPython(...modules))

export const go: Prerequisite = () => {
  const minor = /go1\.(\d+)/.exec(runSync("go", ["version"]).stdout ?? "")?.[1]
  return Number(minor) >= 27 ? null : "install Go 1.27 or later"
}

export const java: Prerequisite = () => obstacleOf(missingJava())

/** The dependencies of the Python client. Only its tests and its releases before 0.6.0 need wsproto. */
export const pythonDependencies = ["h11", "wsproto"]

export const python = pythonWith(...pythonDependencies)
