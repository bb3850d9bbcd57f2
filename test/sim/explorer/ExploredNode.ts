/**
 * One node of the explorer, as an immutable value: the production Raft core and write queue, with a simulated disk.
 * The result of an input depends only on the node, so the explorer computes each result once.
 */
import { type WriteBatch, WriteQueue } from "../../../src/node/WriteQueue.ts"
import type { Action } from "../../../src/raft/Action.ts"
import { Event } from "../../../src/raft/Event.ts"
import { type Member, type NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as RaftCore from "../../../src/raft/RaftCore.ts"
import type { RaftMessage } from "../../../src/raft/RaftMessage.ts"
import { defaultSettings, type Link, type RaftState } from "../../../src/raft/RaftState.ts"
import { emptyDisk, recovered, type SimDisk, stages, stateOn } from "../../../src/sim/core/SimDisk.ts"
import { SimStateMachine } from "../../../src/sim/core/SimStateMachine.ts"
import type { InvariantChecker } from "../../../src/sim/invariants/all.ts"
import { production } from "../../../src/sim/Scenario.ts"
import type { ObservedNode } from "../../../src/sim/World.ts"

export interface ExploredNode extends ObservedNode {
  readonly disk: SimDisk
  readonly state: RaftState
  /** Whether a sync is a step of its own. Otherwise, each write completes in the step that starts it. */
  readonly hasSlowDisk: boolean
  /** The batch that is being written, and the calls that rebuild the write queue, which cannot be copied. */
  readonly writing: WriteBatch | null
  readonly queueCalls: ReadonlyArray<(queue: WriteQueue) => unknown>
}

/** Something that can happen to the node `to`. */
export type Input =
  & { readonly to: NodeId }
  & (
    | { readonly _tag: "Receive"; readonly from: NodeId; readonly storeId: StoreId; readonly message: RaftMessage }
    | { readonly _tag: "Connect"; readonly from: NodeId; readonly link: Link }
    | { readonly _tag: "Handle"; readonly event: Event }
    | { readonly _tag: "ElectionTimeout" | "Heartbeat" | "QuorumCheck" | "Sync" | "Crash" | "LoseDisk" | "Rejoin" }
  )

export const emptyNode = (id: NodeId, members: ReadonlyArray<Member>, hasSlowDisk: boolean): ExploredNode => {
  const disk = emptyDisk(StoreId.make(`disk of ${id}`))
  const state = stateOn(disk, id, members, settings)
  return { id, incarnation: 0, members, disk, state, hasSlowDisk, writing: null, queueCalls: [] }
}

/** Everything that affects the node's future. Only current timers fire, so their generation does not matter. */
export const contentOf = (node: ExploredNode): unknown => {
  const queue = queueOf(node)
  const batches = node.writing && [queue.finish(), queue.canStart && queue.start()]
  return [node.incarnation, node.disk, { ...node.state, arming: 0 }, batches]
}

/** The input by which a peer learns of the node's new connection. A node without a member list requests to join. */
export const connectionTo = (to: NodeId, { disk: { log, storeId }, id, members }: ExploredNode): Input => {
  const [joins, listed] = members.length === 0 ? [id, []] : [null, members.map(({ nodeId }) => nodeId)]
  return { _tag: "Connect", to, from: id, link: { storeId, hasEntries: log.lastIndex > 0, joins, listed } }
}

/** The result of one input. */
export class Transition {
  node: ExploredNode
  /** The inputs that the node has caused for its peers. */
  readonly outputs: Array<Input> = []
  /** The calls to the invariants, each with the node as it was at that moment. */
  readonly checks: Array<readonly [ExploredNode, (checker: InvariantChecker<ExploredNode>) => void]> = []
  readonly #queue: WriteQueue

  constructor(node: ExploredNode, input: Input) {
    this.node = node
    this.#queue = queueOf(node)
    this.#apply(input)
    while (!node.hasSlowDisk && this.node.writing !== null) this.#sync()
  }

  #apply(input: Input): void {
    const { disk, id, members, state: { arming, links, term } } = this.node
    switch (input._tag) {
      case "Receive":
        // The transport delivers only messages from the store that it has reported.
        if (links.get(input.from)?.storeId !== input.storeId) return
        this.#handle(Event.Received({ from: input.from, message: input.message }))
        // Safety must not depend on timing, so contact with a leader never prevents a vote.
        return this.#handle(Event.LeaderSilent({ arming: this.node.state.arming }))
      case "Connect":
        this.#handle(Event.PeerDisconnected({ peer: input.from }))
        return this.#handle(Event.PeerConnected({ peer: input.from, ...input.link }))
      case "Handle":
        return this.#handle(input.event)
      case "ElectionTimeout":
        return this.#handle(Event.ElectionTimedOut({ arming }))
      case "Heartbeat":
        return this.#handle(Event.HeartbeatDue({ term }))
      case "QuorumCheck":
        return this.#handle(Event.QuorumCheckDue({ term }))
      case "Sync":
        return this.#sync()
      case "Crash":
        return this.#restart(recovered(disk), members)
      case "LoseDisk":
      case "Rejoin":
        return this.#restart(emptyDisk(StoreId.make(`new disk of ${id}`)), input._tag === "Rejoin" ? [] : members)
    }
  }

  #handle(event: Event): void {
    const before = this.node.state
    const [after, actions] = RaftCore.steps(before, this.#queue.filterEvents([event]))
    const node = this.#update({ state: after })
    this.checks.push([node, (checker) => checker.turned({ node, before, after, actions })])
    this.#send(actions.filter((action) => action._tag === "Send" || action._tag === "SendSnapshot"))
    this.#send(this.#call((queue) => queue.add(after, actions)))
    this.#startWrite()
  }

  #startWrite(): void {
    if (this.#queue.canStart) this.#update({ writing: this.#call((queue) => queue.start()) })
    if (this.node.writing === null) this.#update({ queueCalls: [] })
  }

  /** Completes one stage of the current write. A received snapshot becomes durable one stage before the log. */
  #sync(): void {
    const { disk, writing } = this.node
    if (writing === null) return
    const { install: snapshot } = writing
    const isInstalling = snapshot !== null && snapshot.index > (disk.stored?.snapshot.index ?? 0)
    this.#update({ disk: stages(disk, isInstalling ? { snapshot, image } : null, writing)[0]! })
    if (isInstalling) return
    this.#update({ writing: null })
    const { messages, persisted } = this.#call((queue) => queue.finish())
    this.#send(messages)
    this.#startWrite()
    if (persisted !== null) this.#handle(persisted)
  }

  /** Restarts the node at once. A node that stays down is equivalent to one that receives no input. */
  #restart(disk: SimDisk, members: ReadonlyArray<Member>): void {
    const { id, incarnation, state: { isDiverged, links } } = this.node
    const state = { ...stateOn(disk, id, members, settings), isDiverged, links }
    const node = this.#update({ incarnation: incarnation + 1, members, disk, state, writing: null, queueCalls: [] })
    this.checks.push([node, (checker) => checker.restarted(node)])
    for (const peer of links.keys()) this.outputs.push(connectionTo(peer, node))
  }

  #send(actions: ReadonlyArray<Extract<Action, { readonly message: unknown }>>): void {
    const { node } = this
    for (const { message, to } of actions) {
      this.checks.push([node, (checker) => checker.sends(node, to, message)])
      this.outputs.push({ _tag: "Receive", to, from: node.id, storeId: node.disk.storeId, message })
    }
  }

  #call<A>(call: (queue: WriteQueue) => A): A {
    this.#update({ queueCalls: [...this.node.queueCalls, call] })
    return call(this.#queue)
  }

  #update(changes: Partial<ExploredNode>): ExploredNode {
    return this.node = { ...this.node, ...changes }
  }
}

const queueOf = ({ queueCalls }: ExploredNode): WriteQueue => {
  const env = { config: { timings: production }, now: () => 0 } as ConstructorParameters<typeof WriteQueue>[0]
  const queue = new WriteQueue(env, { takeUnwritten: () => new Map() })
  for (const call of queueCalls) call(queue)
  return queue
}

const settings = { ...defaultSettings, retainedEntries: 0 }

/** The explorer applies no commands, so all snapshots have the same content. */
const image = new SimStateMachine().beginImage()()
