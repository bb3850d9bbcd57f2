/**
 * A mutant is an injected bug: a text substitution in one file of `src/`, applied when the file is loaded. The work
 * tree is never modified. The simulator, or a given test file, must detect it.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { ScenarioName } from "../explorer/Scenarios.ts"
import type { NodeFaultKind, NodeScenario } from "../nodes/NodeScenario.ts"

export interface Mutant {
  /** A description of the bug. */
  readonly name: string
  /** The file to mutate, relative to `src/`. */
  readonly file: string
  /** The text to replace, which must occur in the file exactly once. */
  readonly from: string
  readonly to: string
  /** The harness that runs this file. The default is the core harness. */
  readonly drive?: "core" | "core-liveness" | "node"
  /** Selects the runs of the node harness that can detect the bug. Default: those in which all nodes have faults. */
  readonly runs?: (scenario: NodeScenario) => boolean
  /** Text of the violation that the bug must cause. The search skips seeds that fail in another way. */
  readonly symptom?: string
  /** The scenario in which the explorer detects the bug, instead of a harness. */
  readonly explored?: ScenarioName
  /** Whether the bug is detectable only in runs whose clients have accounts. */
  readonly needsAccounts?: true
  /** Whether the bug is detectable only in runs with Redis clients. */
  readonly needsRedis?: true
  /** Whether the bug is detectable only in runs with etcd clients. */
  readonly needsEtcd?: true
  /** Whether the bug is detectable only in runs with immediate force-releases. */
  readonly needsTaking?: true
  /** The test file that detects the bug, for bugs that the simulator cannot detect. */
  readonly test?: string
}

/** Selects the runs whose only fault is of one of these kinds. */
export const withOnly = (...kinds: ReadonlyArray<NodeFaultKind>): Pick<Mutant, "drive" | "runs"> => ({
  drive: "node",
  runs: ({ faults, scope }) => scope === "single" && kinds.includes(faults[0]!.kind)
})

export const sources = join(import.meta.dirname, "../../../src")

/** The current source of the mutant's file, with the bug injected. */
export const mutatedFile = ({ file, from, name, to }: Mutant): string => {
  const parts = readFileSync(join(sources, file), "utf8").split(from)
  if (parts.length !== 2) throw new Error(`mutant "${name}": its text occurs ${parts.length - 1} times in ${file}`)
  return parts.join(to)
}
