/**
 * Passes a socket's input to Node's HTTP/2 server in small slices. Given the socket itself, the server would parse
 * everything that has arrived on all connections before it ran a timer, and a burst of calls would delay heartbeats.
 */
import { Effect, Latch, Stream } from "effect"
import type { Socket } from "node:net"
import { Duplex } from "node:stream"
import { readSocket } from "../../../net/SocketReader.ts"
import { type Pacer, requestSteps } from "../../CpuPacer.ts"

const sliceBytes = 4_096

/** With header compression, about 40 bytes make a complete call. */
const stepsPerByte = requestSteps / 40

export class PacedSocket extends Duplex {
  readonly #socket: Socket
  /** Closed while the server is not reading, which it does while the client is not reading its responses. */
  readonly #hasDemand = Latch.makeUnsafe(true)

  constructor(socket: Socket) {
    super({ readableHighWaterMark: 1 })
    this.#socket = socket.once("close", () => this.destroy())
  }

  /** Forwards the socket's input until either side closes the connection. */
  forwardInput(pacer: Pacer): Effect.Effect<void> {
    const admit = Effect.andThen(this.#hasDemand.await, pacer.admit)
    const forward = (slice: Uint8Array) =>
      Effect.map(admit, () => {
        pacer.charge(slice.length * stepsPerByte)
        if (!this.destroyed && !this.push(slice)) this.#hasDemand.closeUnsafe()
      })
    return Stream.fromPull(readSocket(this.#socket)).pipe(
      Stream.runForEach((chunk) => Effect.forEach(slicesOf(chunk), forward, { discard: true })),
      Effect.scoped,
      Effect.ignore
    )
  }

  override _read(): void {
    this.#hasDemand.openUnsafe()
  }

  // Node.js also calls this method for a single chunk.
  override _writev(chunks: Array<{ readonly chunk: Buffer }>, callback: (error?: Error | null) => void): void {
    this.#socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), callback)
  }

  override _final(callback: () => void): void {
    this.#socket.end(callback)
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
