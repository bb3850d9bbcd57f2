/**
 * The explorer's scenarios for the departures from Raft that affect safety. A scenario prepares a state, and
 * lists the events that may then occur. Each event occurs at most once, so every search is finite.
 *
 * Each scenario must detect an injected bug in its rule. `npm test` runs the `small` search, and the nightly tier runs
 * the `full` ones. On a slow disk, each sync is a separate step; other disks sync immediately.
 */
import { snapshotAt } from "../../../src/raft/Compaction.ts"
import { Event } from "../../../src/raft/Event.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { emptyNode, type Input } from "./ExploredNode.ts"
import { Explorer } from "./Explorer.ts"
import { conditions, type Goal } from "./Goals.ts"

interface Scenario {
  readonly voters: ReadonlyArray<NodeId>
  readonly prepare: (cluster: Explorer) => void
  readonly small: Bounds
  /** Each of these bounds is a separate search. */
  readonly full: ReadonlyArray<Bounds>
}

interface Bounds {
  readonly slowDisks: ReadonlyArray<NodeId>
  readonly events: ReadonlyArray<Input | ((prepared: Explorer) => Input)>
  /** What the search must reach. Without goals, the bounds could exclude the rule under test. */
  readonly goals: readonly [Goal, ...ReadonlyArray<Goal>]
  /** Default: no limit. */
  readonly stepsMax?: number
}

const [a, b, c, d] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c"), NodeId.make("d")]

const timeout = (to: NodeId): Input => ({ _tag: "ElectionTimeout", to })
const heartbeat = (to: NodeId): Input => ({ _tag: "Heartbeat", to })
const quorumCheck = (to: NodeId): Input => ({ _tag: "QuorumCheck", to })
const crash = (to: NodeId): Input => ({ _tag: "Crash", to })
const loseDisk = (to: NodeId): Input => ({ _tag: "LoseDisk", to })
const rejoin = (to: NodeId): Input => ({ _tag: "Rejoin", to })
const handle = (to: NodeId, event: Event): Input => ({ _tag: "Handle", to, event })
const propose = (to: NodeId) => handle(to, Event.Proposed({ bytes: new TextEncoder().encode(to), time: 0 }))
const remove = (to: NodeId, nodeId: NodeId) => handle(to, Event.ChangeRequested({ change: { _tag: "Remove", nodeId } }))
const diverge = (to: NodeId) => handle(to, Event.Diverged())
const repaired = (to: NodeId) => handle(to, Event.Repaired())

const fetchRepair = (to: NodeId, from: NodeId) => (prepared: Explorer) => {
  const { state } = prepared.node(from)
  return handle(to, Event.RepairFetched({ snapshot: snapshotAt(state, state.commitIndex) }))
}

/** Elects a leader, and lets these followers commit its first entry. */
const elect = (cluster: Explorer, leader: NodeId, ...followers: ReadonlyArray<NodeId>): void => {
  for (const input of [timeout(leader), heartbeat(leader)]) {
    cluster.apply(input)
    cluster.settle(leader, ...followers)
  }
}

export const scenarios = {
  "unanimous bootstrap": {
    voters: [a, b, c],
    prepare: () => {},
    small: { slowDisks: [], events: [timeout(a), timeout(b)], goals: ["new leader commits"] },
    full: [
      { slowDisks: [a, b, c], events: [timeout(a), timeout(b)], goals: ["new leader commits"] },
      { slowDisks: [a], events: [timeout(a), timeout(b), crash(a)], stepsMax: 25, goals: ["new leader commits"] }
    ]
  },
  "a replaced disk": {
    voters: [a, b, c],
    // An entry is committed on only two disks.
    prepare: (cluster) => {
      elect(cluster, a, b, c)
      cluster.apply(propose(a))
      cluster.settle(a, b)
    },
    small: { slowDisks: [], events: [loseDisk(b), timeout(c)], goals: ["new disk votes"] },
    full: [
      {
        slowDisks: [a, b, c],
        events: [loseDisk(b), timeout(b), timeout(c), propose(a)],
        stepsMax: 13,
        goals: ["new leader commits", "new disk votes"]
      },
      {
        slowDisks: [],
        events: [rejoin(b), timeout(c), crash(a), timeout(a)],
        stepsMax: 13,
        goals: ["new leader commits", "new disk admitted"]
      }
    ]
  },
  "a rejoin during a membership change": {
    voters: [a, b, c, d],
    // The entry that removes a voter is in flight to the other voters.
    prepare: (cluster) => {
      elect(cluster, a, b, c, d)
      cluster.apply(remove(a, d))
      cluster.loseMessagesTo(d)
    },
    small: { slowDisks: [], events: [rejoin(c)], stepsMax: 9, goals: ["new disk admitted"] },
    full: [
      {
        slowDisks: [],
        events: [rejoin(c), timeout(d)],
        stepsMax: 13,
        goals: ["new disk admitted", "new leader commits", "entry replaced"]
      },
      {
        slowDisks: [a],
        events: [rejoin(c), timeout(b), crash(a), quorumCheck(a)],
        stepsMax: 10,
        goals: ["new disk admitted", "new leader commits", "entry replaced"]
      }
    ]
  },
  "a complete rejoin": {
    voters: [a, b, c],
    // A leader promotes no learner at its first quorum check.
    prepare: (cluster) => {
      elect(cluster, a, b, c)
      cluster.apply(quorumCheck(a))
    },
    small: { slowDisks: [], events: [rejoin(c), quorumCheck(a)], stepsMax: 11, goals: ["new disk promoted"] },
    full: [{
      slowDisks: [],
      events: [rejoin(c), quorumCheck(a), timeout(b)],
      stepsMax: 16,
      goals: ["new disk promoted", "new disk decides an election"]
    }]
  },
  "the promotion of a new disk": {
    voters: [a, b, c, d],
    // The vote of the old disk is in flight to a candidate, and the next quorum check promotes the new disk.
    prepare: (cluster) => {
      elect(cluster, a, b, c, d)
      cluster.apply(quorumCheck(a), timeout(d))
      cluster.run((input) => input._tag === "Receive" && "preVote" in input.message && input.message.preVote)
      cluster.run(({ to }) => to === c)
      cluster.loseMessagesTo(a, b)
      cluster.apply(rejoin(c))
      cluster.run(({ to }) => to !== d)
    },
    small: { slowDisks: [], events: [quorumCheck(a), remove(a, d)], stepsMax: 6, goals: ["new disk promoted"] },
    full: [{
      slowDisks: [],
      events: [quorumCheck(a), crash(a), timeout(c)],
      stepsMax: 18,
      goals: ["new disk leads", "new leader commits"]
    }]
  },
  "asynchronous writes across a term change": {
    voters: [a, b, c],
    // The leader and one follower are each writing one entry, and have queued another.
    prepare: (cluster) => {
      elect(cluster, a, b, c)
      cluster.apply(propose(a), propose(a))
      cluster.run(({ _tag, to }) => _tag === "Receive" && to === b)
      cluster.loseMessagesTo(c)
    },
    small: { slowDisks: [a, b], events: [crash(a), timeout(c)], stepsMax: 14, goals: ["new leader commits"] },
    full: [
      { slowDisks: [a, b, c], events: [crash(a), timeout(c)], goals: ["new leader commits"] },
      {
        slowDisks: [a, b],
        events: [timeout(b), crash(b)],
        stepsMax: 15,
        goals: ["new leader commits", "entry replaced"]
      }
    ]
  },
  "a repair from a peer's snapshot": {
    voters: [a, b, c],
    // The deposed leader has an entry that conflicts with the snapshot.
    prepare: (cluster) => {
      elect(cluster, a, b, c)
      cluster.apply(propose(a))
      cluster.settle(a)
      elect(cluster, b, c)
    },
    small: {
      slowDisks: [a],
      events: [diverge(a), fetchRepair(a, c), heartbeat(b), propose(b)],
      goals: ["entry replaced", "snapshot installed"]
    },
    full: [
      {
        slowDisks: [a],
        events: [diverge(a), fetchRepair(a, c), heartbeat(b), propose(b), crash(a)],
        stepsMax: 14,
        goals: ["entry replaced", "snapshot installed"]
      },
      {
        slowDisks: [b],
        events: [diverge(b), fetchRepair(b, c), propose(b), repaired(b), timeout(b)],
        stepsMax: 15,
        goals: ["snapshot installed", "new leader commits"]
      }
    ]
  }
} satisfies Readonly<Record<string, Scenario>>

export type ScenarioName = keyof typeof scenarios

export const explore = (
  { prepare, voters }: Pick<Scenario, "prepare" | "voters">,
  { events, goals, slowDisks, stepsMax = Infinity }: Bounds
) => {
  const members = voters.map((nodeId) => ({ nodeId, raft: nodeId, voter: true, storeId: null }))
  const explorer = new Explorer(voters.map((id) => emptyNode(id, members, slowDisks.includes(id))))
  prepare(explorer)
  const inputs = events.map((event) => typeof event === "function" ? event(explorer) : event)
  const size = explorer.explore(inputs, stepsMax)
  const taken = [...explorer.stepsTaken()]
  return { ...size, missedGoals: goals.filter((goal) => !taken.some(conditions[goal])) }
}
