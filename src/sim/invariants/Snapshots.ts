/**
 * A snapshot matches the log prefix that it replaces (§7): its last entry and its membership agree with the committed
 * history. A compacted log always has a snapshot that covers the missing entries. While a node runs, its snapshot is
 * never replaced by an older one.
 */
import { LogIndex } from "../../raft/Entry.ts"
import * as RaftLog from "../../raft/RaftLog.ts"
import type { Config, RaftState } from "../../raft/RaftState.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import { fail, type Invariant, isSame, type ObservedNode, type World } from "../World.ts"

export const make = (world: World): Invariant => {
  const seen = new WeakMap<ObservedNode, RaftState["snapshot"]>()
  const newest = new WeakMap<ObservedNode, { readonly incarnation: number; readonly index: number }>()
  const checkNoRegression = (node: ObservedNode): void => {
    const { disk: { stored }, id, incarnation } = node
    const index = stored?.snapshot.index ?? 0
    const known = newest.get(node)
    if (known?.incarnation === incarnation && known.index === index) return
    if (known?.incarnation === incarnation && known.index > index) {
      fail(`${id} replaced its snapshot at ${known.index} with an older one at ${index}`)
    }
    newest.set(node, { incarnation, index })
  }
  const check = (node: ObservedNode, state: RaftState): void => {
    checkNoRegression(node)
    if (seen.get(node) === state.snapshot) return
    seen.set(node, state.snapshot)
    checkDiskCoverage(node)
    if (state.snapshot) checkMatchesHistory(world, node.id, state.snapshot)
    checkLogStart(world, node.id, state)
  }
  return {
    name: "snapshots",
    turned: ({ actions, after, node }) => {
      check(node, after)
      if (actions.some(({ _tag }) => _tag === "InstallSnapshot" || _tag === "CompactLog")) {
        checkMembership(world, node.id, after)
        checkLogStart(world, node.id, after)
        checkDiskCoverage(node)
      }
    },
    restarted: (node) => {
      seen.delete(node)
      check(node, node.state!)
      checkMembership(world, node.id, node.state!)
    }
  }
}

const checkDiskCoverage = ({ disk: { log: { start }, stored }, id }: ObservedNode): void => {
  if ((stored?.snapshot.index ?? 0) < start.index) fail(`${id} lacks entry ${start.index}, and no snapshot covers it`)
}

const checkMatchesHistory = (
  world: World,
  id: string,
  { configIndex, index, membership, term, time }: Snapshot
): void => {
  const last = world.committed[index - 1]
  if (last?.term !== term || last.time !== time) fail(`${id} has an uncommitted snapshot at ${index}/${term}`)
  const config = committedConfig(world, index)
  if (config?.index !== configIndex || !isSame(config.membership, membership)) {
    fail(`${id} has a snapshot at ${index} with the wrong membership`)
  }
}

const checkLogStart = ({ committed }: World, id: string, { log: { start }, snapshot }: RaftState): void => {
  if (start.index > (snapshot?.index ?? 0)) fail(`${id} has a gap between its snapshot and entry ${start.index}`)
  const before = committed[start.index - 1]
  if (start.index > 0 && (before?.term !== start.term || before.time !== start.time)) {
    fail(`${id} has a log that starts after ${start.index}/${start.term}, which differs from the history`)
  }
}

/** Checks that the node uses the latest membership in its log, including the compacted part of the log. */
const checkMembership = (world: World, id: string, { configs, log }: RaftState): void => {
  const expected = latestConfig(world, log)
  const known = configs.at(-1)
  if (!isSame(expected, known)) {
    fail(`${id} uses the membership of entry ${known?.index}; the latest is that of ${expected?.index}`)
  }
}

/** Returns the latest membership in a log. A compacted membership is looked up in the committed entries. */
const latestConfig = (world: World, log: RaftLog.RaftLog): Config | undefined => {
  for (let index = log.lastIndex; index > log.start.index; index = LogIndex.make(index - 1)) {
    const payload = RaftLog.entryAt(log, index)?.payload
    if (payload?._tag === "Config") return { index, membership: payload.membership }
  }
  return committedConfig(world, log.start.index)
}

/** Returns the latest committed membership at or before index `last`. */
const committedConfig = ({ configs }: World, last: number): Config | undefined =>
  configs.findLast(({ index }) => index <= last)
