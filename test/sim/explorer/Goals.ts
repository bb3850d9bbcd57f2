/** The steps that a search of the explorer can be required to reach. */
import type { Member } from "../../../src/raft/Membership.ts"
import { lastTerm, termAt } from "../../../src/raft/RaftLog.ts"
import { isLeading, membersOf } from "../../../src/raft/RaftState.ts"
import type { ExploredNode } from "./ExploredNode.ts"
import type { Step } from "./Explorer.ts"

/** A condition that already holds in the prepared state shows nothing about the search. */
const becomes = (holds: (node: ExploredNode) => boolean) => ({ after, before }: Step): boolean =>
  holds(after) && !holds(before)

const isNewDisk = ({ storeId }: Pick<Member, "storeId">): boolean => storeId?.startsWith("new disk") === true

const isElected = becomes(({ state }) => isLeading(state))

/** Whether a granted vote or pre-vote of a new disk is delivered. */
const isVoteOfNewDisk = ({ before, input }: Step): boolean =>
  input._tag === "Receive" && input.message._tag === "Vote" && input.message.granted && isNewDisk(input) &&
  before.state.links.get(input.from)?.storeId === input.storeId

export const conditions = {
  "new leader commits": becomes(({ state }) => isLeading(state) && state.commitIndex >= state.role.opening),
  "entry replaced": ({ after, before: { state: { log } } }) =>
    (termAt(after.state.log, log.lastIndex) ?? 0) > lastTerm(log),
  "snapshot installed": becomes(({ disk }) => disk.stored !== null),
  "new disk admitted": becomes(({ state }) => membersOf(state).some(isNewDisk)),
  "new disk promoted": becomes(({ state }) => membersOf(state).some((member) => isNewDisk(member) && member.voter)),
  "new disk votes": isVoteOfNewDisk,
  "new disk decides an election": (step) => isVoteOfNewDisk(step) && isElected(step),
  "new disk leads": (step) => isNewDisk(step.after.disk) && isElected(step)
} satisfies Readonly<Record<string, (step: Step) => boolean>>

export type Goal = keyof typeof conditions
