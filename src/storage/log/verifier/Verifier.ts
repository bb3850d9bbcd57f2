/**
 * Runs the checks of a start on an open log. They take about a second for a long log, and can block on the disk, so
 * they run on a thread that lives only for one check.
 */
import { Effect } from "effect"
import { Worker } from "node:worker_threads"
import type { NodeId } from "../../../raft/Membership.ts"
import { ScrubFailed } from "../../Scrub.ts"

export interface Expected {
  readonly dataDir: string
  readonly nodeId: NodeId
  /** The sequence number of a write that the log must contain. */
  readonly sequence: number
}

/** Describes the first corruption, or returns null. */
export type Verify = (expected: Expected) => Effect.Effect<string | null, ScrubFailed>

export const verifyOnThread: Verify = (expected) =>
  Effect.callback((resume) => {
    const fail = ({ message }: Error) => resume(Effect.fail(new ScrubFailed({ message })))
    try {
      const worker = new Worker(entryPoint(), { workerData: expected, execArgv: [] })
      worker.on("message", (corruption) => resume(Effect.succeed(corruption))).on("error", fail)
    } catch (thrown) {
      fail(thrown as Error)
    }
  })

/** The package has the thread as a bundle of its own, next to the bundle that contains this module. */
const entryPoint = (): URL => new URL(import.meta.url.endsWith(".ts") ? "main.ts" : "log-verifier.cjs", import.meta.url)
