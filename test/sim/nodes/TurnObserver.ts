/**
 * Reports the activity of complete nodes to the shared invariants: each step of a turn, and each message as it is
 * handed to the transport, by which time the state that it depends on must be durable.
 */
import { Effect, Layer } from "effect"
import type { Task } from "../../../src/node/Turn.ts"
import { TaskObserver } from "../../../src/node/TurnRunner.ts"
import type { Action } from "../../../src/raft/Action.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { InvariantChecker } from "../../../src/sim/invariants/all.ts"
import { recordTurn, type SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import { type Links, Transport } from "../../../src/transport/Transport.ts"
import { ComparisonChecker, isAltered } from "./ComparisonChecker.ts"
import type { NodeHost } from "./NodeHost.ts"
import type { ViolationLog } from "./ViolationLog.ts"

export class TurnObserver {
  elections = 0
  readonly comparisons = new ComparisonChecker()
  readonly #shared: InvariantChecker<NodeHost>
  readonly #violations: ViolationLog
  readonly #recorder: SimRecorder
  readonly #elected: Array<NodeHost> = []

  constructor(shared: InvariantChecker<NodeHost>, violations: ViolationLog, recorder: SimRecorder) {
    this.#shared = shared
    this.#violations = violations
    this.#recorder = recorder
  }

  /** The nodes that became leader since the last call. */
  takeElected(): ReadonlyArray<NodeHost> {
    return this.#elected.splice(0)
  }

  /** Wraps the transport of the node's current incarnation, and provides the observer of its turns. */
  layer<R>(host: NodeHost, transport: Layer.Layer<Transport, never, R>): Layer.Layer<Transport, never, R> {
    const { incarnation } = host
    const see = (to: NodeId, messages: ReadonlyArray<PeerMessage>): void => {
      host.sentMessages += messages.length
      for (const message of messages) {
        if (message._tag === "Raft") this.#violations.guard(() => this.#shared.sends(host, to, message.message))
        else this.#violations.guard(() => this.comparisons.sends(host.id, message))
      }
    }
    const watched = Effect.map(
      Transport,
      ({ open }) => Transport.of({ open: (options) => Effect.map(open(options), (links) => watchedLinks(links, see)) })
    )
    const watcher = (before: RaftState, task: Task): void => {
      if (host.incarnation === incarnation) this.#violations.guard(() => this.#performs(host, before, task))
    }
    return Layer.merge(
      Layer.provide(Layer.effect(Transport, watched), transport),
      Layer.succeed(TaskObserver, watcher)
    )
  }

  #performs(host: NodeHost, before: RaftState, task: Task): void {
    if (host.state === undefined) {
      host.state = before
      this.#shared.restarted(host)
    }
    if (task._tag === "Stepped") this.#turned(host, task.state, task.actions)
    else if (task.state !== host.state) this.#turned(host, task.state, [])
  }

  #turned(host: NodeHost, after: RaftState, actions: ReadonlyArray<Action>): void {
    const before = host.state!
    host.state = after
    const turn = { node: host, before, after, actions }
    this.#shared.turned(turn)
    this.comparisons.turned(after)
    for (const action of actions) {
      if (action._tag !== "SendSnapshot") continue
      this.#shared.sends(host, action.to, action.message)
      this.comparisons.hasSpread ||= isAltered(host)
    }
    if (this.#recorder.isEnabled) recordTurn(this.#recorder, turn)
    if (before.role._tag === "Leader" || after.role._tag !== "Leader") return
    this.elections += 1
    this.#elected.push(host)
  }
}

const watchedLinks = (links: Links, see: (to: NodeId, messages: ReadonlyArray<PeerMessage>) => void): Links => ({
  ...links,
  offer: (to, messages) => Effect.andThen(Effect.sync(() => see(to, messages)), links.offer(to, messages)),
  send: (to, messages) => Effect.andThen(Effect.sync(() => see(to, messages)), links.send(to, messages)),
  write: (peers, messages) => {
    for (const to of peers) see(to, messages)
    return links.write(peers, messages)
  }
})
