/**
 * The interface between the client and the network. A `Link` is a connection to one node that sends batches of
 * operations and receives their results. A broken connection is not repaired; the client opens a new one.
 */
import { Context, type Effect, type Scope, type Stream } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import type { Group, Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { NoAnswer, NoNodeAnswers } from "../ClientErrors.ts"

export interface Link {
  /** The node's address, as passed to `connect`. */
  readonly address: string
  /** Sends a batch of operations, and succeeds when the connection can accept the next batch. */
  readonly send: (groups: ReadonlyArray<Group>) => Effect.Effect<void, NoAnswer>
  /** Waits for the connection to end, and then fails with the reason. */
  readonly ended: Effect.Effect<never, NoAnswer>
  /**
   * Succeeds when the connection has no pending requests. Present only for transports where closing the connection
   * cancels its waiting acquires.
   */
  readonly drained?: Effect.Effect<void>
  /** Whether requests use separate connections. If so, a response to one request says nothing about the others. */
  readonly isPooled?: boolean
  /** Whether the application's access key has changed since the connection was opened. Absent if no key was used. */
  readonly hasOtherKey?: Effect.Effect<boolean>
  /** Succeeds when the application has a newer identity token than the one that the connection uses. */
  readonly tokenReplaced?: Effect.Effect<void>
  /** The ID of the node, if the transport can identify it. The same address may then also reach other nodes. */
  readonly nodeId?: string
}

/** How long a node holds a long poll. The HTTP transport then resends the acquire without notifying the client. */
export const longPollMillis = 45_000

export type OnOutcomes = (outcomes: ReadonlyArray<Outcome>) => void

/** A `RenewNow` outcome that applies to a single session. */
export interface SessionNotice {
  readonly _tag: "RenewNow"
  readonly session: SessionId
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
  /** Resolves the configured host names, and returns one address for each node that they currently refer to. */
  readonly nodesNow?: Effect.Effect<ReadonlyArray<string>>
  /** Whether this transport can connect directly to the leader, at the address that the nodes report. */
  readonly followsLeader: boolean
  /**
   * Whether the cluster outlives this process. A canceled acquire then waits up to half a second until it has left the
   * queue. Default: false, so that a test with a frozen clock cannot hang.
   */
  readonly isRemote?: boolean
  /** Connects to a node, and succeeds when the node has responded. The connection closes with the scope. */
  readonly connect: (
    address: string,
    onOutcomes: (outcomes: ReadonlyArray<Outcome>) => void,
    /** Used by the package's own transports. A transport that wraps one of them passes this value on. */
    options?: object
  ) => Effect.Effect<Link, NoAnswer, Scope.Scope>
  /**
   * Streams future events of all locks whose names start with the prefix. If a node fails, the watch resumes on another
   * node and reports missed events as a gap. Fails if no node responds at the start.
   */
  readonly watch: (prefix: string) => Stream.Stream<WatchEvent, NoNodeAnswers | NotAllowed>
}>()("client/ClientTransport") {}
