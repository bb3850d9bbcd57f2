/**
 * One connection between two nodes. Incoming bytes flow through a Stream that splits them into frames. Each frame is
 * validated by a Schema.
 *
 * Bytes are read only on demand. A connection ends once, with one reason, and emits no frames afterward.
 */
import { Cause, Effect, type Pull, type Scope, Stream } from "effect"
import type { ClusterKey } from "../net/ClusterKeyFile.ts"
import * as Framing from "../net/Framing.ts"
import * as CoalescedTimers from "../time/CoalescedTimers.ts"
import { ConnectionEnded, type EndReason, type OpenWire, type Side, type Wire } from "./ByteTransport.ts"
import { decodeFrame, encodeFrame, Frame, frameFormat } from "./Frame.ts"
import { decodePreamble, preambleFormat, type Versions } from "./Preamble.ts"

/** Independent of the settings, because the peer may have the shortest idle timeout, which is one second. */
const keepAliveMillis = 250

/** A node sends on the `outbound` connection, which it dials, and receives on the `inbound` connection. */
export type Direction = "inbound" | "outbound"

type ReadError = ConnectionEnded | Framing.FramingError

export class Connection {
  readonly #wire: Wire
  readonly #reader: Framing.FrameReader<ConnectionEnded>
  /** The reason for closing the connection; null unless this node has closed it. */
  #closed: ConnectionEnded | null = null
  #isEncrypted = false
  /**
   * Whether a fiber is waiting to read from the connection. The peer's idle time is counted only during such a wait.
   */
  #isReading = false
  #readCount = 0
  /** Whether anything was written since the last keep-alive tick. */
  #hasWritten = false
  /** The only direction in which keep-alives flow; null while they flow in both. */
  #onlyDirection: Direction | null = null

  static open(openWire: OpenWire): Effect.Effect<Connection, ConnectionEnded, Scope.Scope> {
    return Effect.map(openWire, (wire) => new Connection(wire))
  }

  private constructor(wire: Wire) {
    this.#wire = wire
    const pull = Effect.map(wire.pull, (chunks) => {
      this.#isReading = false
      this.#readCount += 1
      return chunks
    })
    this.#reader = new Framing.FrameReader<ConnectionEnded>(Effect.suspend(() => {
      this.#isReading = true
      return pull
    }))
  }

  /** All frames after the handshake. The stream fails at the first frame that is oversized or invalid. */
  frames(bodyBytesMax: number): Stream.Stream<Frame, ConnectionEnded> {
    return this.#reader.remaining.pipe(
      Framing.frames(frameFormat(bodyBytesMax), (bytes) => this.#decode(bytes)),
      Stream.mapError((error) => this.#endedBy(error))
    )
  }

  /** Runs a consumer of `frames` and returns why the connection ended. */
  untilEnded(consumer: Effect.Effect<void, ConnectionEnded>): Effect.Effect<ConnectionEnded> {
    return Effect.match(consumer, { onFailure: (ended) => ended, onSuccess: () => this.#endedBy(Cause.Done()) })
  }

  readPreamble(): Effect.Effect<Versions, ConnectionEnded> {
    return Effect.flatMap(this.#read(preambleFormat), (bytes) => Effect.fromResult(decodePreamble(bytes)))
  }

  /** Reads one frame of the handshake. */
  readFrame(bodyBytesMax: number): Effect.Effect<Frame, ConnectionEnded> {
    return Effect.flatMap(this.#read(frameFormat(bodyBytesMax)), (bytes) => this.#decode(bytes))
  }

  #read(format: Framing.FrameFormat<ReadError>): Effect.Effect<Uint8Array, ConnectionEnded> {
    const next: Pull.Pull<Uint8Array, ReadError> = Effect.suspend(() => this.#closed ?? this.#reader.next(format))
    return Effect.mapError(next, (error) => this.#endedBy(error))
  }

  #decode(bytes: Uint8Array): Effect.Effect<Frame, ConnectionEnded> {
    return this.#closed ?? Effect.fromResult(decodeFrame(bytes))
  }

  #endedBy(error: ReadError | Cause.Done): ConnectionEnded {
    if (this.#closed !== null) return this.#closed
    if (error._tag === "ConnectionEnded") return error
    return new ConnectionEnded({ reason: error._tag === "FramingError" ? error.reason : "closed" })
  }

  send(frame: Frame): void {
    this.write(encodeFrame(frame))
  }

  write(bytes: Uint8Array): void {
    this.#hasWritten = true
    this.#wire.write(bytes)
  }

  /** Upgrades to TLS. Both sides must have agreed on `key`. */
  startTls(side: Side, key: ClusterKey): Effect.Effect<void, ConnectionEnded> {
    return Effect.gen({ self: this }, function*() {
      if (this.#wire.startTls !== null) yield* this.#wire.startTls(side, key, this.#reader.takeBuffered())
      this.#isEncrypted = true
    })
  }

  /**
   * Sends keep-alives while the connection is idle, and closes the connection if the peer sends nothing for
   * `idleMillis`. Timer ticks are counted instead of elapsed time, so that a pause of this process causes no timeout.
   */
  keepAlive(idleMillis: number): Effect.Effect<void> {
    const idleTicksMax = Math.ceil(idleMillis / keepAliveMillis)
    return Effect.gen({ self: this }, function*() {
      let idleTicks = 0
      let readCount = 0
      while (idleTicks < idleTicksMax) {
        yield* CoalescedTimers.pause(keepAliveMillis)
        const awaitsInput = this.#isReading && this.#onlyDirection !== "outbound"
        idleTicks = awaitsInput && this.#readCount === readCount ? idleTicks + 1 : 0
        readCount = this.#readCount
        const isQuiet = !this.#hasWritten && this.backlogBytes === 0
        if (isQuiet && this.#onlyDirection !== "inbound") this.send(Frame.KeepAlive())
        this.#hasWritten = false
      }
      this.close("idle-timeout")
    })
  }

  /**
   * Makes this connection one half of a link. Each node then monitors only its inbound connection. That suffices,
   * because the node that detects a failure closes both connections.
   */
  linkAs(direction: Direction): void {
    this.#onlyDirection = direction
  }

  close(reason: EndReason): void {
    this.#closed ??= new ConnectionEnded({ reason })
    this.#wire.destroy()
  }

  get remote(): string {
    return this.#wire.remote
  }

  get isEncrypted(): boolean {
    return this.#isEncrypted
  }

  /** The number of successful socket reads. The count keeps growing while the remote process is alive. */
  get readCount(): number {
    return this.#readCount
  }

  get backlogBytes(): number {
    return this.#wire.backlogBytes()
  }

  get isCongested(): boolean {
    return this.#wire.isCongested()
  }

  get drained(): Effect.Effect<void> {
    return this.#wire.drained
  }
}
