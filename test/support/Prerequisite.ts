/**
 * What a test needs besides Node: `describe.runIf(has("redis-server", root))(…)`. Without a prerequisite, the test is
 * skipped and the reason is printed. In CI, a skip is a failure unless `.ci/allowed-skips` lists it.
 */
import { existsSync } from "node:fs"
import { networkInterfaces } from "node:os"
import { type Command, find, runSync } from "./Process.ts"

/** The name of a program, or a function that returns why the test cannot run, and null if it can. */
export type Prerequisite = string | (() => string | null)

/** A command that must succeed, such as one that tries a kernel feature or imports a Python module. */
export const succeeds = (...command: Command): Prerequisite => () =>
  runSync(command[0]!, command.slice(1), { stdio: "ignore" }).status === 0
    ? null
    : `\`${command.join(" ")}\` fails`

export const file = (path: string): Prerequisite => () => existsSync(path) ? null : `${path} does not exist`

export const root: Prerequisite = () => process.getuid?.() === 0 ? null : "the user is not root"

export const ipv6Loopback: Prerequisite = () =>
  Object.values(networkInterfaces()).flat().some((each) => each?.address === "::1") ? null : "IPv6 is disabled"

const obstacleOf = (prerequisite: Prerequisite): string | null => {
  if (typeof prerequisite !== "string") return prerequisite()
  return find(prerequisite) === null ? `${prerequisite} is not installed` : null
}

const check = (label: string, prerequisites: ReadonlyArray<Prerequisite>): boolean => {
  const obstacles = prerequisites.flatMap((prerequisite) => obstacleOf(prerequisite) ?? [])
  // Some reporters hide the console output of tests that do not fail.
  if (obstacles.length > 0) process.stdout.write(`\n${label}: ${obstacles.join("; ")}\n`)
  return obstacles.length === 0
}

export const has = (...prerequisites: ReadonlyArray<Prerequisite>): boolean =>
  check("Missing prerequisite (see .ci/install)", prerequisites)

/** For a test that is still useful without one of its parts. CI counts the printed line as a skipped test. */
export const canRunPart = (part: string, ...prerequisites: ReadonlyArray<Prerequisite>): boolean =>
  check(`skip   ${part}`, prerequisites)
