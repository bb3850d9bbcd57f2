/**
 * One gRPC call on an HTTP/2 stream: its messages in both directions, and its final status.
 *
 * All bytes buffered for the call count against a memory budget, except for the stream's own small write buffer.
 */
import { Array as Arr, Cause, Effect, Pull, Result, Stream } from "effect"
import type { ServerHttp2Stream } from "node:http2"
import { Budget } from "../../../limiters/Budget.ts"
import { FifoSemaphore } from "../../../limiters/FifoSemaphore.ts"
import { type BytePull, type FrameFormat, FrameReader, FramingError, uint32At } from "../../../net/Framing.ts"
import { type Pacer, parseSteps, requestSteps } from "../../CpuPacer.ts"
import { GrpcError, statuses } from "./GrpcError.ts"

/** The size of a gRPC message header: a one-byte compression flag and a four-byte length. */
export const headerBytes = 5

export const framed = (message: Buffer): Buffer => {
  const frame = Buffer.allocUnsafe(headerBytes + message.length)
  frame[0] = 0
  frame.writeUInt32BE(message.length, 1)
  message.copy(frame, headerBytes)
  return frame
}

const messageIn = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, length).subarray(headerBytes)

const bytesIn = (messages: ReadonlyArray<Buffer>): number =>
  messages.reduce((sum, { length }) => sum + headerBytes + length, 0)

const frameFormat = (bytesMax: number): FrameFormat<GrpcError> => (buffered) => {
  if (buffered.length < headerBytes) return Result.succeed(headerBytes)
  if (buffered[0] !== 0) {
    return Result.fail(new GrpcError("unimplemented", "Compression is not supported: turn it off in the client."))
  }
  const length = uint32At(buffered, 1)
  return length > bytesMax
    ? Result.fail(new GrpcError("resourceExhausted", `A message is longer than the limit of ${bytesMax} bytes.`))
    : Result.succeed(headerBytes + length)
}

/** The most that Node.js buffers for a paused stream: the flow-control window plus the stream's own buffer. */
export const unreadBytesMax = 128 * 1024

/** The number of unprocessed bytes above which the stream is paused, so that flow control slows the client down. */
const queuedBytesMax = 16 * 1024

/** How many messages of one stream are processed at once. */
const messagesPerTurn = 64

/** Responses up to this size are sent even if the memory budget is exhausted, because they may report a lock grant. */
const shortResponseBytes = 16 * 1024

export const buffersFull = (): GrpcError =>
  new GrpcError("resourceExhausted", "Too many bytes are buffered for this connection or node. Retry later.")

export interface CallOptions {
  /** The memory budget of the call's connection, in bytes. */
  readonly buffers: Budget
  readonly messageBytesMax: number
  readonly pacer: Pacer
}

export class Call {
  readonly #stream: ServerHttp2Stream
  readonly #options: CallOptions
  readonly #budget: Budget
  readonly #reader: FrameReader<GrpcError>
  #writer: FifoSemaphore | undefined = undefined
  #chunks: Array<Uint8Array> = []
  #queuedBytes = 0
  #input: "unread" | "flowing" | "paused" | "discarded" = "unread"
  #inputEnd: "end" | GrpcError | undefined = undefined
  #onInput = (): void => {}
  #trailers: Readonly<Record<string, string>> = { "grpc-status": "0" }

  constructor(stream: ServerHttp2Stream, options: CallOptions) {
    this.#stream = stream
    this.#options = options
    this.#budget = new Budget(Infinity, options.buffers)
    this.#reader = new FrameReader(Effect.suspend(() => this.#pull()))
    stream.on("close", () => this.#budget.release())
  }

  /** Reads the request of a single-request method. Its bytes count against the memory budget until the call ends. */
  get firstMessage(): Effect.Effect<Buffer, GrpcError> {
    return this.#read(1).pipe(
      Pull.catchDone(() => Effect.fail(new GrpcError("invalidArgument", "The call has no message."))),
      Effect.map(([message]) => {
        this.#discardInput()
        return message
      })
    )
  }

  /** The stream of request messages, which ends when the client half-closes the call. */
  get messages(): Stream.Stream<Buffer, GrpcError> {
    let processedBytes = 0
    const next = Effect.suspend(() => {
      this.#budget.release(2 * processedBytes)
      return Effect.map(this.#read(messagesPerTurn), (messages) => {
        processedBytes = bytesIn(messages)
        return messages
      })
    })
    return Stream.fromPull(Effect.succeed(next))
  }

  /** Sends one response of a streaming call, waiting if the client has not yet read the earlier responses. */
  send(message: Buffer): Effect.Effect<void, GrpcError> {
    const stream = this.#stream
    const write = Effect.callback<void>((resume) => {
      const onDrain = (): void => resume(Effect.void)
      if (this.#write(message)) return onDrain()
      stream.once("drain", onDrain)
      return Effect.sync(() => stream.off("drain", onDrain))
    })
    return Effect.suspend(() => {
      if (stream.destroyed || stream.writableEnded) return Effect.void
      if (!this.#budget.take(message.length)) return Effect.fail(buffersFull())
      return Effect.ensuring(
        (this.#writer ??= new FifoSemaphore(1)).withPermit(write),
        Effect.sync(() => this.#budget.release(message.length))
      )
    })
  }

  /** Sends the response of a unary call. */
  sendLast(message: Buffer): Effect.Effect<void, GrpcError> {
    if (this.#stream.destroyed) return Effect.void
    if (!this.#budget.take(message.length) && message.length > shortResponseBytes) return Effect.fail(buffersFull())
    this.#write(message)
    return Effect.void
  }

  /** Ends the call by sending the gRPC status after all responses. */
  end(error?: GrpcError): void {
    const stream = this.#stream
    if (this.#input !== "unread") this.#discardInput()
    if (stream.destroyed || stream.writableEnded) return
    if (error !== undefined) {
      const message = error.message.toWellFormed().replace(unprintable, encodeURIComponent)
      this.#trailers = { "grpc-status": String(statuses[error.status]), "grpc-message": message }
    }
    if (stream.headersSent) stream.end()
    else stream.respond({ ...responseHeaders, ...this.#trailers }, { endStream: true })
  }

  #write(message: Buffer): boolean {
    const stream = this.#stream
    if (stream.destroyed || stream.writableEnded) return true
    if (!stream.headersSent) {
      stream.on("wantTrailers", () => stream.sendTrailers(this.#trailers))
      stream.respond(responseHeaders, { waitForTrailers: true })
    }
    return stream.write(framed(message))
  }

  /** The messages are returned in a time slice that has enough CPU budget left to decode them. */
  #read(countMax: number): Pull.Pull<Arr.NonEmptyReadonlyArray<Buffer>, GrpcError> {
    const { messageBytesMax, pacer } = this.#options
    return Effect.matchEffect(this.#reader.read(frameFormat(messageBytesMax), countMax), {
      onSuccess: (frames) =>
        Effect.map(pacer.admit, () => {
          const messages = Arr.map(frames, messageIn)
          pacer.charge(messages.length * requestSteps + parseSteps(bytesIn(messages)))
          return messages
        }),
      onFailure: (error) =>
        Effect.fail(
          error instanceof FramingError ? new GrpcError("invalidArgument", "The last message is incomplete.") : error
        )
    })
  }

  #pull(): BytePull<GrpcError> {
    if (this.#input === "unread") this.#stream.on("data", this.#onData).on("end", () => this.#endInput("end"))
    this.#resume("flowing")
    const chunks = this.#chunks
    if (Arr.isArrayNonEmpty(chunks)) {
      this.#chunks = []
      this.#queuedBytes = 0
      return Effect.succeed(chunks)
    }
    if (this.#inputEnd !== undefined) return this.#inputEnd === "end" ? Cause.done() : Effect.fail(this.#inputEnd)
    return Effect.callback((resume) => {
      this.#onInput = () => {
        this.#onInput = () => {}
        resume(this.#pull())
      }
      if (this.#chunks.length > 0 || this.#inputEnd !== undefined) this.#onInput()
    })
  }

  // Twice the size is reserved for the frame reader. Copying the chunk frees the socket's much larger read buffer.
  readonly #onData = (chunk: Buffer): void => {
    if (this.#input === "discarded") return
    this.#queuedBytes += chunk.length
    const pauses = this.#queuedBytes > queuedBytesMax && this.#input === "flowing"
    if (!this.#budget.take(2 * chunk.length + (pauses ? unreadBytesMax : 0))) {
      this.#discardInput()
      return this.#endInput(buffersFull())
    }
    this.#chunks.push(Buffer.from(chunk))
    if (pauses) {
      this.#input = "paused"
      this.#stream.pause()
    }
    this.#onInput()
  }

  #endInput(end: "end" | GrpcError): void {
    this.#inputEnd ??= end
    this.#onInput()
  }

  #resume(input: "flowing" | "discarded"): void {
    if (this.#input === "discarded") return
    if (this.#input === "paused") {
      this.#budget.release(unreadBytesMax)
      this.#stream.resume()
    }
    this.#input = input
  }

  #discardInput(): void {
    this.#chunks = []
    this.#resume("discarded")
  }
}

const responseHeaders = { ":status": 200, "content-type": "application/grpc" }

/** Matches the characters that must be percent-encoded in `grpc-message`. */
const unprintable = /[^ -$&-~]+/gu
