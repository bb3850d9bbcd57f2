/**
 * One client connection on the RPC port. Incoming bytes flow through a Stream and are decoded with a Schema. Stream
 * operations go to the lock service, and `effect/rpc` requests go to the RPC server.
 *
 * A client is disconnected if it violates the protocol or exceeds the limit on unread responses, requests in flight or
 * idle time. Other clients are not affected, and the node never waits for a client to read.
 */
import { Array as Arr, Data, Effect, type SchemaIssue, type Scope, Stream } from "effect"
import type { RpcMessage, RpcSerialization } from "effect/rpc"
import type { Socket } from "node:net"
import { frameBodies, framed, keepAliveFrame } from "../../api/rpc/Wire.ts"
import { BoundedWriter } from "../../net/BoundedWriter.ts"
import { type ClientMemory, ConnectionBuffers } from "../../net/ClientMemory.ts"
import { closeGracefully } from "../../net/ConnectionLimiter.ts"
import type { FramingError } from "../../net/Framing.ts"
import { identityOf, type TlsIdentity } from "../../net/TlsIdentity.ts"
import { Flow } from "../../node/admission/Flow.ts"
import { type Caller, callerOf, type Credential, unauthenticatedBytesMax } from "../../server/access/Caller.ts"
import type { Traffic } from "../../server/metrics/TrafficCounters.ts"
import { type Pacer, StreamPace } from "../CpuPacer.ts"
import type { CheckedGroup, DecodeBatch } from "./BatchSchema.ts"
import type { StreamConnection } from "./ClientStreams.ts"

export interface ConnectionLimits {
  /** The timeout for a client's first message. */
  readonly handshakeMillisMax: number
  /** The maximum time between a client's messages. An idle client sends pings to stay connected. */
  readonly idleMillisMax: number
  /** The limit on `effect/rpc` requests in flight. */
  readonly requestsMax: number
  /** The limit on response bytes that the client has not read. */
  readonly unreadBytesMax: number
}

export interface RpcConnectionOptions {
  readonly limits: ConnectionLimits
  readonly memory?: ClientMemory | null
  readonly serialization: RpcSerialization.RpcSerialization["Service"]
  readonly traffic: Traffic
  readonly pacer: Pacer
}

/** The frame size limit. It far exceeds any valid request, but keeps many clients together from exhausting memory. */
export const frameBytesMax = 1024 * 1024

class ProtocolViolation extends Data.TaggedError("ProtocolViolation") {}

type Request = RpcMessage.FromClientEncoded

type StartBatch = (batch: ReadonlyArray<CheckedGroup>) => void

export class RpcConnection {
  readonly #net: Socket
  readonly #writer: BoundedWriter
  readonly #buffers: ConnectionBuffers | null
  readonly #options: RpcConnectionOptions
  readonly #identity: TlsIdentity
  readonly #flow = new Flow({ resends: true })
  readonly #pace: StreamPace
  #lazyParser: RpcSerialization.Parser | null = null
  #credential: Credential | null = null
  #isUnauthorized = false
  #requestsInFlight = 0
  /** Bytes received since the last complete `effect/rpc` message. */
  #partialBytes = 0
  /** Whether a message has arrived since the last idle check. */
  #isActive = false

  constructor(net: Socket, options: RpcConnectionOptions) {
    this.#net = net
    this.#writer = new BoundedWriter(net, options.limits.unreadBytesMax)
    this.#options = options
    this.#pace = new StreamPace(options.pacer, this.#flow)
    this.#identity = identityOf(net)
    this.#buffers = options.memory ? new ConnectionBuffers(options.memory, net, () => this.#writer.unreadBytes) : null
  }

  /** Serves the stream protocol: Socket → Stream → Schema → lock service. Operations start as their bytes arrive. */
  serveStream<E>(
    bytes: Stream.Stream<Uint8Array, E>,
    decode: DecodeBatch,
    open: (connection: StreamConnection) => Effect.Effect<StartBatch, never, Scope.Scope>
  ): Effect.Effect<void, E | FramingError | SchemaIssue.Issue, Scope.Scope> {
    const send = (outcomes: Uint8Array) => this.#write(framed(outcomes))
    const bodyBytesMax = this.#isUnauthorized ? unauthenticatedBytesMax : frameBytesMax
    // Each chunk of the stream is one frame. `runForEachArray` saves the loop that `runForEach` would start for it.
    const batches = bytes.pipe(
      frameBodies(bodyBytesMax, (body) => this.#isKeepAlive(body) ? noOperations : decode(body))
    )
    return Effect.flatMap(
      open({ caller: this.caller, send, ended: () => this.close() }),
      (start) => Stream.runForEachArray(batches, (received) => this.#startFairly(Arr.flatten(received), start))
    )
  }

  /** Serves `effect/rpc` requests. The library splits the frames and decodes each payload with the RPC's Schema. */
  serveRequests<E>(
    bytes: Stream.Stream<Uint8Array, E>,
    handle: (message: Request) => Effect.Effect<void>
  ): Effect.Effect<void, E | ProtocolViolation> {
    return bytes.pipe(
      Stream.mapEffect((chunk) => this.#parse(chunk)),
      Stream.flattenIterable,
      Stream.runForEach((message) =>
        message._tag === "Request" && !this.#countRequest()
          ? Effect.fail(new ProtocolViolation())
          : Effect.flatMap(handle(message), () => this.#yieldAfter(1))
      )
    )
  }

  respond(message: RpcMessage.FromServerEncoded): void {
    if (message._tag === "Exit") this.#requestsInFlight -= 1
    if (!this.#net.writable) return
    const bytes = this.#parser.encode(message)
    if (bytes !== undefined) this.#write(bytes)
  }

  /** Destroys the connection when no message arrives within the timeout. */
  closeWhenIdle(): Effect.Effect<void> {
    const { handshakeMillisMax, idleMillisMax } = this.#options.limits
    return Effect.gen({ self: this }, function*() {
      yield* Effect.sleep(handshakeMillisMax)
      while (this.#isActive) {
        this.#isActive = false
        yield* Effect.sleep(idleMillisMax)
      }
      this.#net.destroy()
    })
  }

  /** Closes the connection after its pending writes. */
  close(): void {
    this.#writer.flush()
    closeGracefully(this.#net)
  }

  get caller(): Caller {
    return { flow: this.#flow, ...callerOf(this.#identity, this.#credential) }
  }

  get hasRequestsInFlight(): boolean {
    return this.#requestsInFlight !== 0
  }

  /** Records the access key or identity token that the client sent. */
  setCredential(credential: Credential): void {
    this.#credential = credential
  }

  /** Marks the caller as having no permissions, which lowers the connection's frame size and scheduling limits. */
  markUnauthorized(): void {
    this.#isUnauthorized = true
  }

  /** Created on first use, because most connections use only the stream protocol. */
  get #parser(): RpcSerialization.Parser {
    return this.#lazyParser ??= this.#options.serialization.makeUnsafe()
  }

  #write(bytes: Uint8Array | string): void {
    this.#writer.write(bytes)
    this.#buffers?.changed()
  }

  /** Returns whether a frame is a keep-alive, and echoes keep-alives. Every frame resets the idle timeout. */
  #isKeepAlive(body: Uint8Array): boolean {
    this.#isActive = true
    this.#buffers?.consumed()
    if (body.length === 0) this.#write(keepAliveFrame)
    else this.#options.traffic.rpcRequests += 1
    return body.length === 0
  }

  #startFairly(batch: ReadonlyArray<CheckedGroup>, start: StartBatch): Effect.Effect<void> {
    return this.#pace.mustWait(this.#perTurn)
      ? Effect.flatMap(this.#pace.wait(operationCount(batch)), () => this.#startBatch(batch, start))
      : this.#startBatch(batch, start)
  }

  /** A small batch stays whole, because splitting copies the operations of each session. */
  #startBatch(batch: ReadonlyArray<CheckedGroup>, start: StartBatch): Effect.Effect<void> {
    const startPart = (part: ReadonlyArray<CheckedGroup>) => {
      start(part)
      return this.#yieldAfter(operationCount(part))
    }
    return operationCount(batch) <= this.#perTurn
      ? startPart(batch)
      : Effect.forEach(splitBatch(batch, this.#perTurn), startPart, { discard: true })
  }

  /** The number of requests or operations that this connection may start before yielding to other clients. */
  get #perTurn(): number {
    return this.#isUnauthorized ? 16 : 256
  }

  #yieldAfter(started: number): Effect.Effect<void> {
    this.#pace.charge(Math.max(1, started))
    return this.#pace.mustWait(this.#perTurn) ? this.#pace.wait(0) : Effect.void
  }

  #parse(chunk: Uint8Array): Effect.Effect<ReadonlyArray<Request>, ProtocolViolation> {
    try {
      const messages = this.#parser.decode(chunk) as ReadonlyArray<Request>
      this.#isActive ||= messages.length > 0
      if (messages.length > 0) this.#buffers?.consumed()
      this.#partialBytes = messages.length === 0 ? this.#partialBytes + chunk.length : 0
      const isOversized = this.#isUnauthorized && this.#partialBytes > unauthenticatedBytesMax
      return isOversized ? Effect.fail(new ProtocolViolation()) : Effect.succeed(messages)
    } catch {
      return Effect.fail(new ProtocolViolation())
    }
  }

  /** Counts a new request. Returns false if the connection now has too many requests in flight. */
  #countRequest(): boolean {
    this.#requestsInFlight += 1
    this.#options.traffic.rpcRequests += 1
    return this.#requestsInFlight <= this.#options.limits.requestsMax
  }
}

const noOperations: Effect.Effect<ReadonlyArray<CheckedGroup>> = Effect.succeed([])

const operationCount = (groups: ReadonlyArray<CheckedGroup>): number =>
  groups.reduce((count, { operations }) => count + operations.length, 0)

/** Splits a batch into smaller batches, each with one session's operations and at most `max` of them. */
const splitBatch = (groups: ReadonlyArray<CheckedGroup>, max: number): ReadonlyArray<ReadonlyArray<CheckedGroup>> =>
  groups.flatMap((group) =>
    Array.from({ length: Math.ceil(group.operations.length / max) }, (_, at) => [
      { ...group, operations: group.operations.slice(at * max, (at + 1) * max) }
    ])
  )
