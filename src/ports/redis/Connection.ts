/**
 * One connection of the Redis port: reads commands, executes them one at a time, and writes their replies in order.
 *
 * A command that has started is never interrupted by the client. After `QUIT`, the end of the input or a protocol
 * error, all earlier commands complete before the connection closes.
 */
import { Cause, Deferred, Effect, FiberSet } from "effect"
import type { Socket } from "node:net"
import { type Pacer, parseSteps, requestSteps } from "../CpuPacer.ts"
import type { ClientMemory, MemoryUser } from "./ClientMemoryLimit.ts"
import { type CommandDispatcher, sizeOf } from "./CommandDispatcher.ts"
import { CommandSequencer } from "./CommandSequencer.ts"
import { overLimit, Rejection } from "./Errors.ts"
import { type Pushes, RedisError, type Reply } from "./Reply.ts"
import { type Command, CommandParser, encode, oversized, type Protocol, ProtocolError } from "./Resp.ts"

const unreadBytesMax = 4 * 1024 * 1024

/** The cost of cleaning up after a connection. */
const closeSteps = 500

/** Command names that indicate HTTP and close the connection. A web page can make a browser send HTTP to any port. */
const httpCommands = new Set(["POST", "HOST:"])

export interface ConnectionOptions {
  readonly socket: Pick<Socket, "destroy" | "writable" | "writableLength" | "write">
  readonly dispatcher: Pick<CommandDispatcher, "execute" | "retainedBytes">
  readonly protocol: () => Protocol
  readonly commandBytesMax: number
  readonly pacer: Pacer
  readonly memory: ClientMemory
  readonly onCommand: () => void
  /** Called with the reason when the node closes the connection. */
  readonly onRejection: (rejection: Rejection) => void
}

type Chunks = ReadonlyArray<Uint8Array>

type Run = (effect: Effect.Effect<void>) => unknown

export class Connection implements MemoryUser {
  readonly #options: ConnectionOptions
  readonly #parser: CommandParser
  readonly #pipeline = new CommandSequencer()
  /** Pending replies in command order. A reply's text is null until its command has completed. */
  readonly #replies: Array<{ text: string | null }> = []
  readonly #stopped = Deferred.makeUnsafe<void>()
  /** The total size of the replies that are queued behind an unfinished command. */
  #pendingReplyBytes = 0
  #isEvicted = false

  constructor(options: ConnectionOptions) {
    this.#options = options
    this.#parser = new CommandParser(options.commandBytesMax)
  }

  /** Serves the connection until all replies have been written. `pull` reads more input, and fails at end of input. */
  readonly serve = Effect.fnUntraced(function*(this: Connection, first: Chunks, pull: Effect.Effect<Chunks, unknown>) {
    const run = yield* FiberSet.makeRuntime()
    yield* Effect.addFinalizer(() => Effect.sync(() => this.#options.memory.remove(this)))
    yield* Effect.raceFirst(Effect.ignore(this.#read(first, pull, run)), Deferred.await(this.#stopped))
    yield* this.#pipeline.ready
    // Thousands of connections can end at once, and their cleanup must not delay heartbeats.
    yield* this.#options.pacer.admit
    this.#options.pacer.charge(closeSteps)
  }, Effect.scoped)

  /** Stops reading commands. The command that is already running still completes. */
  stop(): void {
    Deferred.doneUnsafe(this.#stopped, Effect.void)
  }

  /** Sends an unsolicited message, such as a pub/sub notification, after all pending replies. */
  push(reply: Reply | Pushes): void {
    const slot = { text: null }
    this.#replies.push(slot)
    this.#write(slot, reply)
  }

  bytes(): number {
    if (this.#isEvicted) return 0
    const { dispatcher, socket } = this.#options
    return this.#parser.bufferedBytes + this.#pipeline.bytes + dispatcher.retainedBytes + this.#pendingReplyBytes +
      socket.writableLength
  }

  evict(): void {
    this.#close(evicted)
  }

  #close(reason: Rejection): void {
    if (this.#isEvicted) return
    this.#isEvicted = true
    this.#options.onRejection(reason)
    this.#options.socket.destroy()
    this.stop()
  }

  readonly #read = Effect.fnUntraced(
    function*(this: Connection, first: Chunks, pull: Effect.Effect<Chunks, unknown>, run: Run) {
      const { memory, pacer } = this.#options
      for (let chunks = first;; chunks = yield* pull) {
        for (const chunk of chunks) this.#parser.push(chunk)
        memory.update(this)
        yield* pacer.admit
        pacer.charge(parseSteps(chunks.reduce((bytes, { length }) => bytes + length, 0)))
        for (let command = this.#next(); command !== null; command = this.#next()) {
          const name = command === endOfInput || command === oversized ? "" : command[0]!.toUpperCase()
          if (httpCommands.has(name)) return this.#options.onRejection(notResp)
          if (command === endOfInput || this.#isEvicted) return
          yield* this.#pipeline.ready
          yield* pacer.admit
          this.#start(command, run)
          if (name === "QUIT") return
        }
        memory.update(this)
      }
    }
  )

  /** Parses the next command. Returns null if more input is needed. */
  #next(): Command | typeof endOfInput | null {
    try {
      return this.#parser.next()
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      const rejection = new Rejection("ERR", "protocol", `Protocol error: ${error.message}`)
      this.#options.onRejection(rejection)
      this.push(rejection)
      return endOfInput
    }
  }

  #start(command: Command, run: Run): void {
    const { dispatcher, onCommand, pacer } = this.#options
    const bytes = command === oversized ? 0 : sizeOf(command)
    const slot = { text: null }
    this.#replies.push(slot)
    pacer.charge(requestSteps)
    onCommand()
    const turn = this.#pipeline.start(bytes)
    run(Effect.map(Effect.catchCause(dispatcher.execute(command, turn), logDefect), (reply) => {
      this.#write(slot, reply)
      // A sentinel client looks for another master only after it has lost its connection.
      if (reply instanceof Rejection && reply.reason === "NoLeader") this.stop()
      turn.complete()
    }))
  }

  /** Records a reply, and writes all pending replies that precede the first unfinished command. */
  #write(slot: { text: string | null }, reply: Reply | Pushes): void {
    const { memory, protocol, socket } = this.#options
    slot.text = encode(reply, protocol())
    this.#pendingReplyBytes += slot.text.length
    const incomplete = this.#replies.findIndex(({ text }) => text === null)
    const ready = this.#replies.splice(0, incomplete < 0 ? Infinity : incomplete).map(({ text }) => text).join("")
    this.#pendingReplyBytes -= ready.length
    if (ready !== "" && socket.writable) socket.write(ready, "latin1")
    if (socket.writableLength + this.#pendingReplyBytes > unreadBytesMax) this.#close(notReading)
    else memory.update(this)
  }
}

const endOfInput = Symbol("end of input")

const logDefect = (cause: Cause.Cause<never>): Effect.Effect<Reply> =>
  Cause.hasInterruptsOnly(cause)
    ? Effect.failCause(cause)
    : Effect.as(Effect.logError("Internal error in a Redis command", cause), internalError)

const internalError = new RedisError("UNCERTAIN Internal error in Holdfast: see the node's log.")

const notResp = new Rejection("ERR", "protocol", "This port serves the Redis protocol, not HTTP.")

const notReading = overLimit(`${unreadBytesMax} bytes of unread replies on one connection`)

const evicted = new Rejection(
  "ERR",
  "memory",
  "The Redis connections of this node exceeded their memory limit, and this one used the most."
)
