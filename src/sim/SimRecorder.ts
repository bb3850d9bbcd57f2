/**
 * Records the events of a run as text: injected faults, changes of leadership and membership, and client results.
 */
import type { StepDownReason } from "../raft/Action.ts"
import type { Member } from "../raft/Membership.ts"
import { membersOf } from "../raft/RaftState.ts"
import type { ObservedNode, Turn } from "./World.ts"

export type EventKind =
  | "start"
  | "crash"
  | "wipe"
  | "pause"
  | "disk"
  | "clock"
  | "cut"
  | "heal"
  | "lead"
  | "depose"
  | "members"
  | "snapshot"
  | "session"
  | "grant"
  | "release"
  | "lost"
  | "notice"
  | "deadlock"
  | "client"
  | "violation"

export interface SimRecorder {
  readonly note: (kind: EventKind, text: string, node?: number) => void
  /** False if events are discarded. Callers then skip formatting them, which saves time. */
  readonly isEnabled: boolean
}

export const noRecorder: SimRecorder = { note: () => {}, isEnabled: false }

/** Records the leadership changes, membership changes and snapshot installations of one node step. */
export const recordTurn = (
  recorder: SimRecorder,
  { actions, after, before, node: { at, id } }: Turn<ObservedNode & { readonly at: number }>
): void => {
  const [was, is] = [before.role._tag, after.role._tag]
  if (is === "Leader" && (was !== "Leader" || before.term !== after.term)) {
    recorder.note("lead", `${id} becomes leader of term ${after.term}`, at)
  }
  if (was === "Leader" && is !== "Leader") {
    const reason = actions.find((action) => action._tag === "SteppedDown")?.reason
    const why = reason === undefined ? `saw term ${after.term}` : stepDownCauses[reason]
    recorder.note("depose", `${id} steps down as leader of term ${before.term}: it ${why}`, at)
  }
  for (const action of actions) {
    if (action._tag === "InstallSnapshot") {
      recorder.note("snapshot", `${id} installs the leader's snapshot at entry ${action.snapshot.index}`, at)
    }
    if (action._tag !== "PersistEntries" || is !== "Leader") continue
    for (const { index, payload } of action.entries) {
      if (payload._tag !== "Config" || index === 1) continue
      const text = changeOf(membersOf(before), payload.membership.members)
      if (text !== "") recorder.note("members", `${id} changes the membership: ${text}`, at)
    }
  }
}

const stepDownCauses: Readonly<Record<StepDownReason, string>> = {
  "no-quorum": "lost its quorum",
  "blocked": "cannot commit",
  "disk-full": "has a full disk",
  "disk-hung": "has a hung disk",
  "diverged": "has diverged",
  "removed": "was removed"
}

const changeOf = (was: ReadonlyArray<Member>, is: ReadonlyArray<Member>): string => {
  const text = is.flatMap(({ nodeId, storeId, voter }) => {
    const old = was.find((member) => member.nodeId === nodeId)
    if (!old) return [`${nodeId} joins as a learner`]
    if (voter !== old.voter) return [voter ? `${nodeId} becomes a voter` : `${nodeId} becomes a learner`]
    return storeId === old.storeId ? [] : [`the disk of ${nodeId} is recorded`]
  })
  const gone = was.filter(({ nodeId }) => !is.some((member) => member.nodeId === nodeId))
  return [...text, ...gone.map(({ nodeId }) => `${nodeId} is removed`)].join(", ")
}
