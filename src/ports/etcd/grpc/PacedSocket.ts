/**
 * Passes a socket's input to Node's HTTP/2 server in small slices. Given the socket itself, the server would parse
 * everything that has arrived on all connections before any timer could run, so a burst would delay heartbeats.
 */
import { Effect, Latch, Stream } from "effect"
import type { Socket } from "node:net"
import { Duplex } from "node:stream"
import { readSocket } from "../../../net/SocketReader.ts"
import { type Pacer, requestSteps } from "../../CpuPacer.ts"

/** A read of at most one slice has priority, so that a lease renewal does not wait behind busy connections. */
const sliceBytes = 512

/** With header compression, a complete call can be as small as about 40 bytes. */
const stepsPerByte = requestSteps / 40

/** The cost of ending an HTTP/2 session and canceling a few calls. */
const closeSteps = 2_000

export class PacedSocket extends Duplex {
  readonly #socket: Socket
  /** Closed while the server has stopped reading, which happens when the client does not read its responses. */
  readonly #hasDemand = Latch.makeUnsafe(true)

  constructor(socket: Socket) {
    super({ readableHighWaterMark: 1 })
    this.#socket = socket
  }

  /** Forwards the socket's input until the connection ends, and then closes this stream. */
  forwardInput(pacer: Pacer): Effect.Effect<void> {
    const forward = (chunk: Uint8Array) => {
      const admit = Effect.andThen(this.#hasDemand.await, chunk.length <= sliceBytes ? pacer.admit : pacer.admitBulk)
      const forwardSlice = (slice: Uint8Array) =>
        Effect.map(admit, () => {
          pacer.charge(slice.length * stepsPerByte)
          if (!this.destroyed && !this.push(slice)) this.#hasDemand.closeUnsafe()
        })
      return Effect.forEach(slicesOf(chunk), forwardSlice, { discard: true })
    }
    // Closing cancels the open calls. The last ones get their turn first, because a client may unlock and then exit.
    const close = Effect.map(Effect.andThen(Effect.yieldNow, pacer.admit), () => {
      pacer.charge(closeSteps)
      this.destroy()
    })
    return Stream.fromPull(readSocket(this.#socket)).pipe(
      Stream.runForEach(forward),
      Effect.scoped,
      Effect.ignore,
      Effect.andThen(close)
    )
  }

  override _read(): void {
    this.#hasDemand.openUnsafe()
  }

  // Node.js also calls this method for a single chunk. An error is ignored, because it would discard the pending input.
  override _writev(chunks: Array<{ readonly chunk: Buffer }>, callback: () => void): void {
    this.#socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), () => callback())
  }

  override _final(callback: () => void): void {
    this.#socket.end(() => callback())
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#socket.destroy()
    this.#hasDemand.openUnsafe()
    callback(error)
  }
}

const slicesOf = (chunk: Uint8Array): ReadonlyArray<Uint8Array> =>
  Array.from(
    { length: Math.ceil(chunk.length / sliceBytes) },
    (_, at) => chunk.subarray(at * sliceBytes, (at + 1) * sliceBytes)
  )
