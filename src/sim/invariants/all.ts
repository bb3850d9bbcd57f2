/**
 * The invariants that all simulations check, and the hooks that report node activity to them.
 */
import type { Entry } from "../../raft/Entry.ts"
import type { NodeId } from "../../raft/Membership.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import { checkedAll } from "../Violation.ts"
import type { Invariant, NewTable, ObservedNode, Turn, World } from "../World.ts"
import * as Durability from "./Durability.ts"
import * as ElectionSafety from "./ElectionSafety.ts"
import * as LeaderAppendOnly from "./LeaderAppendOnly.ts"
import * as LeaderCompleteness from "./LeaderCompleteness.ts"
import * as LinearizableReads from "./LinearizableReads.ts"
import * as LogMatching from "./LogMatching.ts"
import * as Monotonic from "./MonotonicTermAndCommit.ts"
import * as OneServerAtATime from "./OneServerAtATime.ts"
import * as SingleBootstrap from "./SingleBootstrap.ts"
import * as Snapshots from "./Snapshots.ts"
import * as StateMachineSafety from "./StateMachineSafety.ts"

/** Each hook throws if an invariant is violated. */
export interface InvariantChecker<Node extends ObservedNode> {
  readonly turned: (turn: Turn<Node>) => void
  readonly sends: (node: Node, to: NodeId, message: RaftMessage) => void
  readonly restarted: (node: Node) => void
}

/** Creates a checker for all shared invariants, plus the invariants in `own` that only this simulation can check. */
export const checkerOf = <Node extends ObservedNode>(
  world: World,
  own: ReadonlyArray<Invariant<Node>>,
  newTable: NewTable = () => new Map()
): InvariantChecker<Node> => {
  const onCommit = own.filter(({ committed }) => committed !== undefined)
  const committed = (entry: Entry, node: ObservedNode): void =>
    checkedAll(onCommit, (one) => one.committed!(entry, node as Node))
  const all: ReadonlyArray<Invariant<Node>> = [
    // These come first, because the replicated clock must see an entry's creation before its commit.
    ...own,
    ElectionSafety.make(newTable),
    SingleBootstrap.make(world),
    LeaderAppendOnly.make(world),
    LogMatching.make(world, newTable),
    StateMachineSafety.make(world, committed),
    LeaderCompleteness.make(world, newTable),
    Monotonic.make(newTable),
    Durability.make(world, newTable),
    LinearizableReads.make(world),
    OneServerAtATime.make(),
    Snapshots.make(world)
  ]
  const onTurn = all.filter(({ turned }) => turned !== undefined)
  const onSent = all.filter(({ sends }) => sends !== undefined)
  const onStart = all.filter(({ restarted }) => restarted !== undefined)
  return {
    turned: (turn) => checkedAll(onTurn, ({ turned }) => turned!(turn)),
    sends: (node, to, message) => checkedAll(onSent, ({ sends }) => sends!(node, to, message)),
    restarted: (node) => checkedAll(onStart, ({ restarted }) => restarted!(node))
  }
}
