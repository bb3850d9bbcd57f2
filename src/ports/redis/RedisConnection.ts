/**
 * One connection of the Redis port: reads commands, queues them for execution, and writes their replies in order.
 *
 * Reading continues while commands commit. After `QUIT`, a protocol error, the end of the input or a broken connection,
 * all commands that were read complete before the connection closes.
 */
import { Deferred, Effect, FiberSet } from "effect"
import type { Socket } from "node:net"
import type { Buffers, ClientMemory } from "../../net/ClientMemory.ts"
import { type Pacer, parseSteps } from "../CpuPacer.ts"
import type { BatchQuota } from "./BatchQuota.ts"
import type { CommandDispatcher } from "./CommandDispatcher.ts"
import { CommandSequencer, type Replies } from "./CommandSequencer.ts"
import { overLimit, Rejection } from "./Errors.ts"
import type { Pushes } from "./Reply.ts"
import { type Command, CommandParser, encode, oversized, type Protocol, ProtocolError } from "./Resp.ts"

const unreadBytesMax = 4 * 1024 * 1024

/** The size of the unanswered commands at which a connection stops reading, normally and while memory is scarce. */
const waitingBytesMax = 1024 * 1024
const waitingBytesMin = 1024

/** The cost of cleaning up after a connection. */
const closeSteps = 500

/** Command names that indicate HTTP and close the connection. A web page can make a browser send HTTP to any port. */
const httpCommands = new Set(["POST", "HOST:"])

export interface ConnectionOptions {
  readonly socket: Pick<Socket, "destroy" | "writable" | "writableLength" | "write">
  readonly dispatcher: Pick<CommandDispatcher, "execute" | "executeBatch" | "prepare" | "retainedBytes">
  readonly protocol: () => Protocol
  readonly commandBytesMax: number
  readonly pacer: Pacer
  readonly memory: ClientMemory
  readonly batchQuota: BatchQuota
  readonly onCommand: () => void
  /** Called with the reason when the node closes the connection. */
  readonly onRejection: (rejection: Rejection) => void
}

type Chunks = ReadonlyArray<Uint8Array>

type Run = (effect: Effect.Effect<void>) => unknown

export class RedisConnection implements Buffers {
  readonly #options: ConnectionOptions
  readonly #parser: CommandParser
  readonly #sequencer: CommandSequencer
  readonly #stopped = Deferred.makeUnsafe<void>()
  /** The encoded pub/sub messages that wait for the reply to the running command. */
  #pendingPushes = ""
  #protocolError: Rejection | null = null
  #isClosed = false

  constructor(options: ConnectionOptions) {
    this.#options = options
    this.#parser = new CommandParser(options.commandBytesMax)
    this.#sequencer = new CommandSequencer({
      dispatcher: options.dispatcher,
      pacer: options.pacer,
      batchQuota: options.batchQuota,
      onReplies: (replies) => this.#write(replies),
      // A sentinel client looks for another master only after it has lost its connection.
      onFailover: () => this.stop()
    })
  }

  /** Serves the connection until all replies have been written. `pull` reads more input, and fails at end of input. */
  readonly serve = Effect.fnUntraced(
    function*<E>(this: RedisConnection, first: Chunks, pull: Effect.Effect<Chunks, E>) {
      const run = yield* FiberSet.makeRuntime()
      yield* Effect.addFinalizer(() => Effect.sync(() => this.#releaseMemory()))
      yield* Effect.raceFirst(Effect.ignore(this.#read(first, pull, run)), Deferred.await(this.#stopped))
      yield* this.#sequencer.finish
      if (this.#protocolError !== null && !Deferred.isDoneUnsafe(this.#stopped)) this.#write([this.#protocolError])
      // Thousands of connections can end at once, and their cleanup must not delay heartbeats.
      yield* this.#options.pacer.admit
      this.#options.pacer.charge(closeSteps)
    },
    Effect.scoped
  )

  /** Stops reading and starting commands. The commands that are already running still complete. */
  stop(): void {
    this.#sequencer.stop()
    Deferred.doneUnsafe(this.#stopped, Effect.void)
  }

  /** Sends pub/sub messages, after the reply to the running command. */
  push(messages: Pushes): void {
    this.#pendingPushes += encode(messages, this.#options.protocol())
    if (!this.#sequencer.isRunning) this.#write([])
  }

  /** Unparsed input, running commands, an open transaction and unread replies. */
  get bytes(): number {
    if (this.#isClosed) return 0
    const { dispatcher, socket } = this.#options
    return this.#parser.bufferedBytes + this.#sequencer.bytes + dispatcher.retainedBytes + this.#pendingPushes.length +
      socket.writableLength
  }

  evict(): void {
    this.#close(evicted)
  }

  #close(reason: Rejection): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.onRejection(reason)
    this.#options.socket.destroy()
    this.stop()
  }

  #releaseMemory(): void {
    this.#isClosed = true
    this.#options.memory.update(this)
  }

  readonly #read = Effect.fnUntraced(
    function*<E>(this: RedisConnection, first: Chunks, pull: Effect.Effect<Chunks, E>, run: Run) {
      const { memory, onCommand, pacer } = this.#options
      const sequencer = this.#sequencer
      for (let chunks = first;; chunks = yield* pull) {
        for (const chunk of chunks) this.#parser.push(chunk)
        memory.update(this)
        yield* pacer.admit
        pacer.charge(parseSteps(chunks.reduce((bytes, { length }) => bytes + length, 0)))
        for (let command = this.#next(); command !== null; command = this.#next()) {
          const name = command === endOfInput || command === oversized ? "" : command[0]!.toUpperCase()
          if (httpCommands.has(name)) return this.#options.onRejection(notResp)
          if (command === endOfInput || this.#isClosed) return
          while (this.#isFull()) {
            if (!sequencer.isRunning) run(sequencer.run)
            yield* sequencer.awaitProgress
            yield* pacer.admit
          }
          onCommand()
          sequencer.add(command)
          memory.update(this)
          if (name === "QUIT") return
        }
        // Commands start only now, so that the commands of one read share a batch.
        if (!sequencer.isRunning) run(sequencer.run)
      }
    }
  )

  #isFull(): boolean {
    const { bytes } = this.#sequencer
    if (Deferred.isDoneUnsafe(this.#stopped)) return false
    return bytes >= waitingBytesMax || (bytes >= waitingBytesMin && this.#options.memory.isScarce)
  }

  /** Parses the next command. Returns null if more input is needed. */
  #next(): Command | typeof endOfInput | null {
    try {
      return this.#parser.next()
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#protocolError = new Rejection("ERR", "protocol", `Protocol error: ${error.message}`)
      this.#options.onRejection(this.#protocolError)
      return endOfInput
    }
  }

  #write(replies: Replies): void {
    const { memory, protocol, socket } = this.#options
    const text = replies.map((reply) => encode(reply, protocol())).join("") + this.#pendingPushes
    this.#pendingPushes = ""
    if (text !== "" && socket.writable) socket.write(text, "latin1")
    if (socket.writableLength > unreadBytesMax) this.#close(notReading)
    else memory.update(this)
  }
}

const endOfInput = Symbol("end of input")

const notResp = new Rejection("ERR", "protocol", "This port serves the Redis protocol, not HTTP.")

const notReading = overLimit(`${unreadBytesMax} bytes of unread replies on one connection`)

const evicted = new Rejection(
  "ERR",
  "memory",
  "The Redis connections of this node exceeded their memory limit, and this one used the most."
)
