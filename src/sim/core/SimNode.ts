/**
 * A simulated node: the production main loop (`node/Turn.ts`) with a simulated disk, clock and inbox. The node performs
 * the tasks of each loop iteration in order. Disk writes take time, and a crash loses unsynced data.
 */
import { Queue } from "effect"
import { RequestId } from "../../lock/Identifiers.ts"
import type { LockCommand } from "../../lock/LockCommand.ts"
import { dispatch } from "../../node/Dispatcher.ts"
import type { NodeEvent } from "../../node/Inbox.ts"
import type { Replica } from "../../node/ReplicaAssembly.ts"
import type { Pending } from "../../node/requests/PendingRequests.ts"
import { delayRange } from "../../node/time/ElectionTimer.ts"
import { type TaskOf, turn } from "../../node/Turn.ts"
import type { Action } from "../../raft/Action.ts"
import { Event } from "../../raft/Event.ts"
import { type Member, type NodeId, StoreId } from "../../raft/Membership.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Snapshot } from "../../raft/SnapshotMetadata.ts"
import type { LogWrite } from "../../storage/LogStore.ts"
import type { Rng } from "../Rng.ts"
import { drawRate, type Scenario } from "../Scenario.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import { emptyDisk, recovered, type SimDisk, SimWrites, stateOn } from "./SimDisk.ts"
import { type Answer, makeReplica, rejectUnsent, submit, takeAll } from "./SimReplica.ts"
import { SimSnapshotter } from "./SimSnapshotter.ts"
import { type Image, SimStateMachine } from "./SimStateMachine.ts"
import { Timers } from "./Timers.ts"

/** Callbacks that report a node's activity to the invariants, the statistics and the network. */
export interface Listener {
  readonly turned: (node: SimNode, before: RaftState, actions: ReadonlyArray<Action>) => void
  readonly sends: (node: SimNode, action: Extract<Action, { _tag: "Send" | "SendAfterSync" }>) => void
  readonly sendsSnapshot: (node: SimNode, action: Extract<Action, { _tag: "SendSnapshot" }>) => void
  readonly restarted: (node: SimNode) => void
}

export interface NodeContext {
  /** Transforms a write before it reaches the disk. This is the identity unless a test injects a fault. */
  readonly corruptWrite: (write: LogWrite) => LogWrite
  readonly scenario: Scenario
  readonly members: ReadonlyArray<Member>
  readonly requestsJoin: boolean
  readonly scheduler: Scheduler
  readonly rng: Rng
  readonly listener: Listener
  /** Whether elections are staggered as in production. Without slots, more elections collide. */
  readonly hasElectionSlots?: boolean
}

type InstallSnapshot = Extract<RaftMessage, { _tag: "InstallSnapshot" }>

export class SimNode {
  readonly id: NodeId
  /** The node's index in the list of all nodes. */
  readonly at: number
  machine = new SimStateMachine()
  /** The node's Raft state, or undefined while the node is down. */
  state: RaftState | undefined
  wipes = 0
  /** The initial member list. A node that starts without one may request to join. */
  members: ReadonlyArray<Member>
  requestsJoin: boolean
  /** The number of restarts at which the snapshot was ahead of the log, after a crash between the two writes. */
  resets = 0
  pausedUntil = 0
  /** No write completes before this time, because the disk is full or stalled. */
  stuckUntil = 0
  /** A sync takes `syncMillisMin`, plus a random time of up to `syncMillisMax`. */
  syncMillisMin = 0
  syncMillisMax: number
  /** A counter that increases at each crash and restart. Tasks that were scheduled under an older value are ignored. */
  incarnation = 0
  readonly #context: NodeContext
  readonly #rng: Rng
  readonly #timers: Timers
  #writes: SimWrites
  /** The rate of the node's clock relative to real time, and the sum of its backward steps. */
  readonly #clockRate: number
  #clockBack = 0
  #replica: Replica | undefined
  #requests = 0
  /** The processing time of the current main-loop iteration so far, on the node's clock. */
  #workedMillis = 0
  #isBusy = false
  #isWoken = false
  readonly #snapshotter: SimSnapshotter
  /** The data of snapshots received from the leader. */
  #received = new WeakMap<Snapshot, Image>()

  constructor(id: NodeId, at: number, context: NodeContext) {
    const { requestsJoin, members, rng, scenario } = context
    const { syncMillisMax, timings } = scenario
    this.id = id
    this.at = at
    this.#context = context
    this.#rng = rng
    this.members = members
    this.requestsJoin = requestsJoin
    this.syncMillisMax = syncMillisMax
    this.#clockRate = drawRate(scenario, rng)
    this.#writes = new SimWrites(emptyDisk(this.#storeId()))
    const timerHost = {
      offer: (event: Event) => this.offer(event),
      tickDue: () => this.offer({ _tag: "TickDue", term: this.state!.term }),
      now: () => this.#context.scheduler.now * this.#clockRate,
      leads: (term: number) => this.state?.term === term && this.isLeader,
      electionSlot: () =>
        context.hasElectionSlots ? delayRange(this.#replica!.env.config.timings, this.state!, "lost-leader") : null,
      later: (millis: number, run: () => void) => this.#later(millis / this.#clockRate, run)
    }
    this.#timers = new Timers(timerHost, timings, rng.fork())
    this.#snapshotter = new SimSnapshotter(
      this,
      scenario.snapshotMillis,
      rng,
      (millis, run) => this.#later(millis, run)
    )
  }

  get disk(): SimDisk {
    return this.#writes.disk
  }

  get isUp(): boolean {
    return this.state !== undefined
  }

  get isLeader(): boolean {
    return this.state?.role._tag === "Leader"
  }

  start(): void {
    if (this.state) return
    this.incarnation += 1
    const { disk } = this
    this.#writes = new SimWrites(recovered(disk))
    if (this.disk !== disk) this.resets += 1
    const { stored } = this.disk
    this.machine = stored ? SimStateMachine.restored(stored.image) : new SimStateMachine()
    this.#timers.restart()
    const { scenario } = this.#context
    this.state = stateOn(this.disk, this.id, this.members, scenario.settings)
    const replicaContext = {
      scenario,
      now: () => this.#now(),
      machine: () => this.machine,
      applied: () => this.#simulateApplyCost()
    }
    this.#replica = makeReplica(replicaContext, this.state, stored?.snapshot ?? null)
    this.#timers.armElection(0, "timeout")
    this.#snapshotter.start()
    this.#context.listener.restarted(this)
  }

  /** Crashes the node. A write in flight is persisted completely, partially, or not at all. */
  crash(): void {
    this.#writes.crash(this.#rng)
    this.state = undefined
    this.#replica = undefined
    this.#workedMillis = 0
    this.#isBusy = false
    this.#isWoken = false
    this.incarnation += 1
  }

  wipe(): void {
    this.crash()
    this.wipes += 1
    this.#writes = new SimWrites(emptyDisk(this.#storeId()))
  }

  pause(millis: number): void {
    this.pausedUntil = this.#context.scheduler.now + millis
    this.#later(millis, () => this.#wake())
  }

  /** Steps the node's clock backward. A monotonic clock should never do this, but safety must not depend on that. */
  setClockBack(millis: number): void {
    this.#clockBack += millis
  }

  offer(event: NodeEvent): void {
    if (!this.#replica) return
    Queue.offerUnsafe(this.#replica.inbox, event)
    this.#wake()
  }

  /** Submits a client request. A node that is down does not respond. Each duplicate gets its own request ID. */
  submit(make: (request: RequestId) => LockCommand, answer: (answer: Answer) => void): RequestId | undefined {
    if (!this.#replica) return undefined
    const request = RequestId.make(`${this.id}-${this.incarnation}/${this.#requests += 1}`)
    submit(this.#replica, request, make(request), answer)
    this.#wake()
    return request
  }

  /** Cancels an attempt whose client has disconnected, unless it has already completed. */
  cancel(attempt: RequestId, abandon: (request: RequestId) => LockCommand): void {
    if (this.#replica?.requests.get(attempt)) this.submit(abandon, () => {})
  }

  /** Receives a complete snapshot. */
  receive(from: NodeId, message: InstallSnapshot, image: Image): void {
    this.#received.set(message.snapshot, image)
    this.offer(Event.Received({ from, message }))
  }

  #storeId(): StoreId {
    return StoreId.make(`store-${this.id}-${this.wipes}`)
  }

  /** The local time, with the microsecond resolution of the real monotonic clock. */
  #now(): number {
    const millis = this.#context.scheduler.now * this.#clockRate - this.#clockBack + this.#workedMillis
    return Math.floor(millis * 1000) / 1000
  }

  #wake(): void {
    if (this.#isWoken || this.#isBusy || !this.#replica || Queue.sizeUnsafe(this.#replica.inbox) === 0) return
    this.#isWoken = true
    const wait = Math.max(0, this.pausedUntil - this.#context.scheduler.now)
    this.#later(wait + (this.#rng.chance(0.3) ? this.#rng.next() : 0), () => {
      this.#isWoken = false
      if (this.pausedUntil <= this.#context.scheduler.now) this.#turn()
    })
  }

  #turn(): void {
    const [replica, state] = [this.#replica, this.state]
    if (!replica || !state) return
    this.#isBusy = true
    // A snapshot must be on disk before the core is notified of it.
    this.#writes.keep(this.#snapshotter.next())
    const batch = dispatch(replica, takeAll(replica.inbox))
    for (const task of turn(replica, state, batch)) {
      if (task._tag === "Stepped") this.#stepped(task.state, task.actions)
      else this.#queued(task)
    }
    this.#end(batch.submitted)
  }

  #queued({ arming, install, messages, state }: TaskOf<"Queued">): void {
    if (state !== this.state) this.#stepped(state, [])
    if (install) this.machine = SimStateMachine.restored(this.#received.get(install.snapshot)!)
    if (arming) this.#timers.armElection(arming.arming, arming.after)
    for (const action of messages) this.#context.listener.sends(this, action)
    this.#startWrite()
  }

  #stepped(after: RaftState, actions: ReadonlyArray<Action>): void {
    const { listener } = this.#context
    const before = this.state!
    this.state = after
    listener.turned(this, before, actions)
    if (before.role._tag !== "Leader" && after.role._tag === "Leader") this.#timers.lead(after.term)
    for (const action of actions) {
      if (action._tag === "Send") listener.sends(this, action)
      if (action._tag === "SendSnapshot") listener.sendsSnapshot(this, action)
    }
  }

  /** The counterpart of `LogWriter.ts`. */
  #startWrite(): void {
    const { writes } = this.#replica!
    if (!writes.canStart) return
    const { corruptWrite, listener, scheduler } = this.#context
    const batch = writes.start()
    const stored = batch.install && { snapshot: batch.install, image: this.#received.get(batch.install)! }
    const end = this.#writes.begin(stored, corruptWrite(batch))
    // A leader is sometimes slowed down, so that its followers persist an entry first.
    const millis = this.syncMillisMin +
      this.#rng.next() * this.syncMillisMax * (this.isLeader && this.#rng.chance(0.5) ? 4 : 1)
    this.#later(Math.max(0, this.stuckUntil - scheduler.now, this.pausedUntil - scheduler.now) + millis, () => {
      end()
      const { messages, persisted, restartsTimer } = writes.finish()
      if (restartsTimer) this.#timers.armElection(this.state!.arming, "timeout")
      for (const action of messages) listener.sends(this, action)
      if (persisted) this.offer(persisted)
      this.#startWrite()
    })
  }

  #end(submitted: ReadonlyArray<Pending>): void {
    const tickAt = this.#replica!.proposer.nextTickAt(this.state!)
    this.#timers.setTick(tickAt === null ? Infinity : Math.max(0, tickAt - this.#now()))
    rejectUnsent(this.#replica!.requests, submitted)
    if (this.#workedMillis === 0) return this.#becomeIdle()
    this.#later(this.#workedMillis / this.#clockRate, () => this.#becomeIdle())
  }

  #becomeIdle(): void {
    this.#workedMillis = 0
    this.#isBusy = false
    this.#wake()
  }

  /** Simulates the cost of applying an entry: usually zero, but sometimes over the budget of a main-loop iteration. */
  #simulateApplyCost(): void {
    if (this.#rng.chance(0.02)) this.#workedMillis += 11
  }

  #later(millis: number, run: () => void): void {
    const { incarnation } = this
    this.#context.scheduler.after(millis, () => {
      if (this.incarnation === incarnation) run()
    })
  }
}
