/**
 * One turn of a replica, as a plain function: it takes the content of the inbox, and yields one task after the other.
 * The caller does each task before it asks for the next one. Only the caller may wait, for a connection or for the
 * disk.
 *
 * So the order that Raft's promises need is written here (figure 2; dissertation §10.2.1). First the messages without
 * a promise are sent, then everything is written together, and then the messages that promise durability are sent.
 */
import type { Action } from "../raft/Action.ts"
import type { Entry, LogIndex, Position } from "../raft/Entry.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import type { Step } from "../raft/Step.ts"
import * as Administration from "./administration/Administration.ts"
import * as Applying from "./Applying.ts"
import type { Host } from "./Host.ts"
import type { Intake } from "./Intake.ts"
import type { LogWrite } from "./LogStore.ts"
import * as PeerMarks from "./peers/PeerMarks.ts"
import * as Proposals from "./Proposals.ts"
import type { Replica } from "./Replica.ts"
import * as Routing from "./requests/Routing.ts"
import * as Fetching from "./snapshots/Fetching.ts"
import * as Installing from "./snapshots/Installing.ts"
import * as LeaderClock from "./time/LeaderClock.ts"

type Of<Tag extends Action["_tag"]> = Extract<Action, { readonly _tag: Tag }>

export type Task =
  /** The core has reached this state. Its messages without a promise leave now. */
  | { readonly _tag: "Stepped"; readonly state: RaftState; readonly actions: ReadonlyArray<Action> }
  /**
   * All of this is on disk before the next task: first the snapshot, whose state is loaded, and then the log. With
   * `mayEndLater` the caller may go on before. Then it answers true, and reports `Persisted` when the log is written.
   */
  | {
    readonly _tag: "Write"
    readonly write: LogWrite | null
    readonly install: Of<"InstallSnapshot"> | null
    readonly mayEndLater: boolean
  }
  /** What these messages promise is on disk, so they leave now. */
  | {
    readonly _tag: "Written"
    readonly state: RaftState
    readonly messages: ReadonlyArray<Of<"SendAfterSync">>
    readonly arming: Of<"ArmElectionTimer"> | undefined
  }

type OfTask<Tag extends Task["_tag"]> = Extract<Task, { readonly _tag: Tag }>

type Tasks = Generator<Task, RaftState, boolean | undefined>

export function* turn(replica: Replica, before: RaftState, intake: Pick<Intake, TurnsOn>): Tasks {
  moveClock(replica, before)
  const stepped = RaftCore.steps(before, intake.events)
  const [state] = stepped
  if (before.role !== state.role) Proposals.changed(replica, before, state)
  replica.traces?.acknowledged(state)
  // Older requests first. New ones have not been sent either, and are still sent only once.
  const again = Routing.toSendAgain(replica, before, state, intake.isResendDue)
  const asked = again.length + intake.submitted.length
  const own = asked === 0 ? [] : Routing.route(replica, state, new Set([...again, ...intake.submitted]))
  const served = Proposals.serve(replica, stepped, own, intake.isTickDue)
  let after = yield* carryOut(
    replica,
    replica.administered.size === 0 ? served : Administration.advance(replica, served)
  )
  while (replica.confirmed.length > 0) {
    const undecided = Applying.answerReads(replica)
    if (undecided.length === 0) break
    after = yield* carryOut(replica, Proposals.decideFirst(replica, after, undecided))
  }
  replica.requests.toldAll()
  replica.caughtUp.applied(replica.lastApplied)
  return after
}

type TurnsOn = "events" | "submitted" | "isTickDue" | "isResendDue"

const moveClock = (replica: Replica, state: RaftState): void => {
  const { config, metrics, now } = replica.host
  const clock = LeaderClock.advance(replica.clock, now(), config.timings.clockStepMillisMax)
  // While another node leads, this node's clock does not count.
  if (isLeading(state)) metrics.clockDroppedMicros += clock.droppedMicros - replica.clock.droppedMicros
  replica.clock = clock
}

/** Does the actions of the core, and then the actions that follow from their being written. */
function* carryOut(replica: Replica, [first, wanted]: Step): Tasks {
  let state = first
  let actions = wanted
  const all: Array<Action> = []
  while (actions.length > 0) {
    yield { _tag: "Stepped", state, actions }
    all.push(...actions)
    const write = writeOf(replica.host, actions)
    const install = actions.findLast((action) => action._tag === "InstallSnapshot") ?? null
    if (write === null && install === null) break
    // The requests in entries that are committed by now do not have to wait for this write.
    if (isLeading(state)) Applying.apply(replica, state)
    const endsLater = yield { _tag: "Write", write, install, mayEndLater: mayEndLater(state, actions) }
    if (install) Installing.installed(replica, install)
    if (endsLater) break
    const synced = RaftCore.step(state, { _tag: "Persisted", term: state.term, index: state.log.lastIndex })
    state = synced[0]
    actions = synced[1]
  }
  replica.state = state
  yield written(state, all)
  confirmReads(replica, all)
  Applying.apply(replica, state)
  if (replica.snapshots.fetched !== null) Fetching.over(replica)
  return state
}

const written = (state: RaftState, actions: ReadonlyArray<Action>): OfTask<"Written"> => ({
  _tag: "Written",
  state,
  messages: actions.filter((action) => action._tag === "SendAfterSync"),
  // Only the last arming of a turn counts.
  arming: actions.findLast((action) => action._tag === "ArmElectionTimer")
})

/**
 * True if no message of this turn promises that data is on this disk, as when a leader only appends to its log.
 * Others may even commit the entries before (dissertation §10.2.1).
 *
 * But first it has the entry that opens its term. The very first entry founds the cluster, and has the stores of the
 * nodes that are linked then. If only a node that came later had it after a crash, that node could not stand for
 * election, and would keep the others from founding the cluster anew.
 */
const mayEndLater = (state: RaftState, actions: ReadonlyArray<Action>): boolean =>
  isLeading(state) && state.role.persisted >= state.role.opening && actions.every(({ _tag }) => appending.has(_tag))

const appending: ReadonlySet<Action["_tag"]> = new Set(["PersistEntries", "Send", "Commit", "ConfirmRead"])

/**
 * Everything that the turn has to write, as one write. A later truncation also removes earlier entries of the same
 * batch.
 */
const writeOf = ({ marks }: Host, actions: ReadonlyArray<Action>): LogWrite | null => {
  let hardState: LogWrite["hardState"] = null
  let reset: Position | null = null
  let compactTo: LogIndex | null = null
  const entries: Array<Entry> = []
  for (const action of actions) {
    if (action._tag === "PersistHardState") hardState = action.hardState
    if (action._tag === "InstallSnapshot" && !action.keepsLog) {
      reset = Installing.endOf(action)
      entries.length = 0
    }
    if (action._tag === "CompactLog") compactTo = action.to
    if (action._tag !== "PersistEntries") continue
    const from = action.entries[0]!.index
    while (entries.length > 0 && entries.at(-1)!.index >= from) entries.pop()
    entries.push(...action.entries)
  }
  const isNothing = !hardState && entries.length === 0 && !reset && compactTo === null
  if (isNothing) return null
  const peers = marks.unwritten.size === 0 ? noMarks : PeerMarks.takeUnwritten(marks)
  return { hardState, reset, entries, compactTo, peers }
}

const noMarks: NonNullable<LogWrite["peers"]> = new Map()

const confirmReads = (replica: Replica, actions: ReadonlyArray<Action>): void => {
  for (const action of actions) {
    if (action._tag !== "ConfirmRead") continue
    const requests = replica.unconfirmed.get(action.read)
    replica.unconfirmed.delete(action.read)
    if (requests) replica.confirmed.push({ index: action.index, requests, isDecided: false })
  }
}
