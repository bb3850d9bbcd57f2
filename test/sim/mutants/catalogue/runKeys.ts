/**
 * Bugs in the rules of run keys, most of which run a completed job again.
 */
import type { Mutant } from "../Mutant.ts"

export const runKeyMutants: ReadonlyArray<Mutant> = [
  {
    name: "a completion leaves the waiters with its key queued",
    file: "lock/RunKeyRules.ts",
    from: "claim.params.runKey === runKey) waiters",
    to: "false) waiters"
  },
  {
    name: "a completion answers the waiters with other keys",
    file: "lock/RunKeyRules.ts",
    from: "claim.params.runKey === runKey) waiters",
    to: "claim.params.runKey !== undefined) waiters"
  },
  {
    name: "a lock remembers only its latest key",
    file: "lock/RunKeyRules.ts",
    from: "earlier.length >= completionsPerLockMax",
    to: "earlier.length >= 1"
  },
  {
    name: "every release completes its key",
    file: "lock/ReleaseRules.ts",
    from: "command.complete === true && runKey !== undefined",
    to: "runKey !== undefined"
  },
  {
    name: "a snapshot loses the completed keys",
    file: "lock/snapshot/RecordReader.ts",
    from: "addCompletion(this.#state, new Completion(name, run, account, order))",
    to: ""
  },
  {
    name: "a log entry drops the run key of an acquire",
    file: "node/codec/CommandBytes.ts",
    from: "runKey: (flags & 64) === 0 ? undefined : from.text()",
    to: "runKey: (flags & 64) === 0 ? undefined : void from.text()",
    drive: "node"
  }
]
