/**
 * The client's connection to the cluster: a link to one node, which carries batches of operations out and outcomes
 * back. A broken link is not repaired; the client opens another.
 */
import { Context, type Effect, type Scope, type Stream } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import type { Group, Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { NotAllowed } from "../../api/VersionedProblems.ts"
import type { NoAnswer, NoNodeAnswers } from "../ClientErrors.ts"

export interface Link {
  /** The node's address, as passed to `connect`. */
  readonly address: string
  /** Sends a batch, and succeeds when the node can accept another. */
  readonly send: (groups: ReadonlyArray<Group>) => Effect.Effect<void, NoAnswer>
  /** Fails with the reason when the link ends. */
  readonly ended: Effect.Effect<never, NoAnswer>
  /**
   * Succeeds when nothing is pending on the link. Present only if closing the link makes the node remove the link's
   * waiters from their queues.
   */
  readonly drained?: Effect.Effect<void>
  /** Whether the program's access key has changed since the link was opened. Absent if the link used no key. */
  readonly hasOtherKey?: Effect.Effect<boolean>
}

/**
 * The service through which a client reaches the nodes. `LockClient.layerRpc` and `layerHttp` each include one. Provide
 * your own to `LockClient.layer` to test how a program copes with network faults.
 *
 * @example
 * ```ts
 * import { Effect, Layer, Stream } from "effect"
 * import { ClientTransport, LeaseClock, LockClient } from "holdfast"
 *
 * // No node ever responds.
 * const unreachable = Layer.succeed(ClientTransport, {
 *   nodes: ["nowhere"],
 *   followsLeader: false,
 *   connect: () => Effect.never,
 *   watch: () => Stream.never
 * })
 * const locks = LockClient.layer({ label: "worker-1" }).pipe(Layer.provide([unreachable, LeaseClock.layer]))
 *
 * const program = Effect.gen(function*() {
 *   const error = yield* Effect.flip((yield* LockClient).acquire("report", { wait: "100 millis" }))
 *   console.log(error._tag)
 * }).pipe(Effect.scoped)
 *
 * await Effect.runPromise(program.pipe(Effect.provide(locks)))
 * ```
 */
export class ClientTransport extends Context.Service<ClientTransport, {
  /** The configured node addresses; at least one. */
  readonly nodes: ReadonlyArray<string>
  /** The node addresses, with host names expanded to all the nodes that they currently resolve to. */
  readonly nodesNow?: Effect.Effect<ReadonlyArray<string>>
  /** Whether the client can connect to the leader's address that the nodes report. */
  readonly followsLeader: boolean
  /** Succeeds when the node has responded. The link closes with the scope. */
  readonly connect: (
    address: string,
    onOutcomes: (outcomes: ReadonlyArray<Outcome>) => void
  ) => Effect.Effect<Link, NoAnswer, Scope.Scope>
  /**
   * Streams future events of all locks whose names start with the prefix. If its node fails, the watch resumes on
   * another and reports missed events as a gap. Fails if no node responds at the start.
   */
  readonly watch: (prefix: string) => Stream.Stream<WatchEvent, NoNodeAnswers | NotAllowed>
}>()("client/ClientTransport") {}
