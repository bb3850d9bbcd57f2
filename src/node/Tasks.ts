/**
 * Takes the turns of a node. It does the tasks of each turn one after the other, and only this code waits, for a
 * connection or for the disk.
 */
import { Context, Effect, Queue } from "effect"
import type { Action } from "../raft/Action.ts"
import type { NodeId } from "../raft/Membership.ts"
import type { RaftMessage } from "../raft/RaftMessage.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import { flush, type Host, post, runBeside } from "./Host.ts"
import * as Housekeeping from "./Housekeeping.ts"
import * as Intake from "./Intake.ts"
import type { LogStoreError, LogWrite } from "./LogStore.ts"
import type { NodeEvent } from "./NodeEvent.ts"
import { heed } from "./peers/Refusals.ts"
import type { Replicators } from "./peers/Replicators.ts"
import * as Proposals from "./Proposals.ts"
import type { Replica } from "./Replica.ts"
import * as Installing from "./snapshots/Installing.ts"
import * as Offering from "./snapshots/Offering.ts"
import type { SnapshotStoreError } from "./SnapshotStore.ts"
import * as ElectionDelay from "./time/ElectionDelay.ts"
import { type Task, turn } from "./Turn.ts"

/** The fibers of the present role. They end with it. */
export interface RoleFibers {
  /** Called when the deadlines of the election have moved. */
  readonly electionMoved: () => void
  readonly armTick: (atMillis: number | null) => void
  /** Null unless this node leads. */
  readonly replicators: Replicators | null
}

/** Sees each task before it is done. So a simulator checks the rules of Raft. */
export const TaskWatcher = Context.Reference<Host["watch"]>("node/Tasks/TaskWatcher", {
  defaultValue: () => () => {}
})

export const takeTurn = Effect.fnUntraced(
  function*(replica: Replica, role: RoleFibers, before: RaftState, events: ReadonlyArray<NodeEvent>) {
    const { host } = replica
    const since = host.now()
    const intake = Intake.sort(replica, events)
    const { changes, judgedAfter } = host.marks
    if (intake.refusals.length > 0 || changes !== judgedAfter) yield* heed(host, before, intake.refusals)
    for (const work of intake.snapshots) yield* work
    const tasks = turn(replica, before, intake)
    let next = tasks.next()
    while (next.done !== true) {
      host.watch(before, next.value)
      const outcome = perform(replica, role, next.value)
      next = tasks.next(typeof outcome === "boolean" ? outcome : yield* outcome)
    }
    const state = next.value
    if (isLeading(state)) role.armTick(Proposals.tickAt(replica, state))
    if (Housekeeping.isDue(replica, state)) yield* Housekeeping.run(replica, role.replicators, state)
    yield* flush(host)
    host.metrics.turned(before, state)
    host.metrics.turnSeconds.observe((host.now() - since) / 1000)
    return state
  }
)

/** Whether the task is a write that ends later. It is an effect only if there is something to wait for. */
type Outcome = boolean | Effect.Effect<boolean, LogStoreError | SnapshotStoreError>

const perform = (replica: Replica, role: RoleFibers, task: Task): Outcome => {
  switch (task._tag) {
    case "Stepped":
      return stepped(replica, role, task)
    case "Write":
      return write(replica, task)
    case "Written":
      return written(replica, role, task)
  }
}

type Of<Tag extends Task["_tag"]> = Extract<Task, { readonly _tag: Tag }>

const stepped = (replica: Replica, role: RoleFibers, { actions, state }: Of<"Stepped">): Outcome => {
  const { links } = replica.host
  const isWaiting = sendNow(replica.host, role, state, actions)
  const offers = actions.filter((action) => action._tag === "SendSnapshot")
  // Yield once, so that pending socket writes leave before the disk write blocks this thread.
  const yields = isWaiting || links.holdsBack?.() === true
  if (offers.length === 0) return yields && Effect.as(Effect.yieldNow, false)
  const offered = Effect.forEach(offers, ({ message, to }) => Offering.offer(replica, to, message), { discard: true })
  return Effect.as(yields ? Effect.andThen(offered, Effect.yieldNow) : offered, false)
}

const write = Effect.fnUntraced(function*(replica: Replica, { install, mayEndLater, write }: Of<"Write">) {
  if (install) yield* Installing.adopt(replica, install)
  if (write && mayEndLater && replica.host.unsynced < unsyncedMax) return yield* begin(replica, write)
  if (write) yield* persist(replica, write)
  if (install) Installing.swap(replica)
  return false
})

const written = (
  replica: Replica,
  role: RoleFibers,
  { arming, messages, state }: Of<"Written">
): false | Effect.Effect<false> => {
  const { host } = replica
  for (const { message, to } of messages) post(host, to, { _tag: "Raft", message })
  const left = host.outgoing.size > 0 && Effect.as(flush(host), false as const)
  if (arming) armElection(replica, role, state, arming)
  return left
}

/**
 * Sends a leader's AppendEntries to its followers at once; other messages that need no sync leave with the turn's
 * messages. So do the last messages to a removed follower, and those of a leader that steps down, because their
 * replicators end with this turn. Returns whether a message waits for its connection.
 */
const sendNow = (
  host: Host,
  { replicators }: RoleFibers,
  state: RaftState,
  actions: ReadonlyArray<Action>
): boolean => {
  const replicated = new Map<NodeId, Array<RaftMessage>>()
  for (const action of actions) {
    if (action._tag !== "Send") continue
    const { message, to } = action
    const isReplicated = message._tag === "AppendEntries" && isLeading(state) && state.role.progress.has(to) &&
      replicators?.has(to)
    const gathered = replicated.get(to)
    if (!isReplicated) post(host, to, { _tag: "Raft", message })
    else if (gathered) gathered.push(message)
    else replicated.set(to, [message])
  }
  return replicated.size > 0 && replicators!.replicate(replicated)
}

/**
 * Writes and syncs. If the disk is full, the node waits here until there is room, and acknowledges nothing. Any other
 * failure ends the node, because a failed sync must not be retried.
 */
const persist = (replica: Replica, write: LogWrite): Effect.Effect<void, LogStoreError> =>
  Effect.suspend(() => {
    const { logStore, now, stalled } = replica.host
    const since = now()
    return Effect.matchEffect(logStore.write(write), {
      onSuccess: () => {
        measure(replica, write, since)
        return stalled === null ? Effect.void : resume(replica.host)
      },
      onFailure: (error) => error.reason === "full" ? waitForRoom(replica, write, error) : Effect.fail(error)
    })
  })

const measure = ({ host, traces }: Replica, { entries }: LogWrite, since: number): void => {
  const millis = host.now() - since
  host.metrics.appendSeconds.observe(millis / 1000)
  traces?.persisted(entries, millis)
}

/** Writes, and leaves the sync to end beside the next turns if the store offers that. Returns whether it does. */
const begin = (replica: Replica, write: LogWrite): Effect.Effect<boolean, LogStoreError> =>
  Effect.catchIf(
    beginNow(replica, write),
    ({ reason }) => reason === "full",
    (error) => Effect.as(waitForRoom(replica, write, error), false)
  )

const beginNow = Effect.fnUntraced(function*(replica: Replica, write: LogWrite) {
  const { host, inbox } = replica
  const since = host.now()
  const rest = yield* host.logStore.begin(write)
  if (rest === null) {
    measure(replica, write, since)
    return false
  }
  host.unsynced += 1
  const { index, term } = write.entries.at(-1)!
  const synced = Effect.onExit(rest, () => Effect.sync(() => void (host.unsynced -= 1)))
  const reported = Effect.matchEffect(synced, {
    onSuccess: () => {
      measure(replica, write, since)
      return Queue.offer(inbox, { _tag: "Timed", event: { _tag: "Persisted", term, index } })
    },
    onFailure: (error) => Queue.fail(inbox, error)
  })
  // It outlives the present role, so that a failure is heard in any case.
  yield* runBeside(host, `sync ${term}/${index}`, reported)
  return true
})

/** If the leader's disk hangs, the leader soon stops too, and another node takes over. */
const unsyncedMax = 8

const waitForRoom = (replica: Replica, write: LogWrite, error: LogStoreError): Effect.Effect<void, LogStoreError> =>
  stall(replica, error).pipe(
    Effect.andThen(Effect.sleep("500 millis")),
    Effect.andThen(persist(replica, write))
  )

const stall = (replica: Replica, { message }: LogStoreError) =>
  Effect.suspend(() => {
    const { host } = replica
    if (host.stalled !== null) return Effect.void
    host.stalled = message
    replica.leaderlessSince ??= host.now()
    return Effect.annotateLogs(Effect.logError("takes no writes until there is room on the disk"), { reason: message })
  })

const resume = (host: Host) =>
  Effect.suspend(() => {
    host.stalled = null
    return Effect.logInfo("there is room on the disk again: takes writes")
  })

type Arming = Extract<Action, { _tag: "ArmElectionTimer" }>

/** Each node draws its own delay, so that votes do not split (§5.2). */
const armElection = (
  replica: Replica,
  role: RoleFibers,
  state: RaftState,
  { after, arming }: Arming
): void => {
  const { config: { timings }, now, random } = replica.host
  const delay = ElectionDelay.draw(random, ElectionDelay.bounds(timings, state, after))
  const at = now()
  replica.election = { arming, silentAtMillis: at + timings.electionMillisMin, timeoutAtMillis: at + delay }
  role.electionMoved()
}
