/**
 * Collects the violations of a finished chaos run from the clients, the linearizability checker and the node monitor,
 * and saves the evidence needed to debug them.
 */
import { Console, Effect } from "effect"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { check, type Verdict } from "../../../spec/history/Check.ts"
import type { Operation } from "../../../spec/history/Operation.ts"
import { formatFault } from "../../../spec/history/Report.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import { type Recorder, vacuousRunFaults } from "./Recorder.ts"

export interface Finding {
  readonly rule: string
  readonly message: string
}

export const checkRun = (recorder: Recorder, others: ReadonlyArray<Finding>, minutes: number) => {
  const verdict = check(recorder.operations)
  const findings: ReadonlyArray<Finding> = [
    ...recorder.faults,
    ...others,
    ...vacuousRunFaults(recorder.operations, minutes),
    ...verdict.faults.map((fault) => ({ rule: fault.rule, message: formatFault(fault).join("\n") })),
    ...verdict.undecided.map((lock) => ({ rule: "undecided", message: `lock ${lock}: too many orders to try` }))
  ]
  return { verdict, findings } satisfies { readonly verdict: Verdict; readonly findings: ReadonlyArray<Finding> }
}

export const writeHistory = (file: string, operations: ReadonlyArray<Operation>): Effect.Effect<void> =>
  Effect.sync(() => writeFileSync(file, operations.map((operation) => `${JSON.stringify(operation)}\n`).join("")))

/**
 * Saves the findings, the history and the logs in a new directory. `npm run check -- history` can recheck the history.
 */
export const keepEvidence = (
  run: string,
  { operations }: Recorder,
  findings: ReadonlyArray<Finding>,
  nodes: ReadonlyArray<TestNode>
) =>
  Effect.gen(function*() {
    const directory = mkdtempSync(join(tmpdir(), `holdfast-${run}-`))
    writeFileSync(join(directory, "findings.json"), JSON.stringify(findings, null, 2))
    yield* writeHistory(join(directory, "history.jsonl"), operations)
    for (const node of nodes) writeFileSync(join(directory, `${node.nodeId}.log`), node.said())
    yield* Console.error(`The history and the logs are in ${directory}`)
  })
