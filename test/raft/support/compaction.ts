/** The starting states of the tests of snapshots and log compaction. */
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { appendEntries, from, node, play } from "./build.ts"

export const keepsNothing = { ...defaultSettings, retainedEntries: 0 }

/** Returns a follower that knows that all entries of `log` are committed. */
export const follower = (log: ReadonlyArray<number>, settings = keepsNothing) =>
  play(
    node({ self: "n2", log, settings }),
    from("n1", appendEntries({ term: log.at(-1)!, prev: [log.length, log.at(-1)!], commit: log.length }))
  ).state
