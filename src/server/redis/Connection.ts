/**
 * One connection of the Redis port. It answers commands in their order, and closes if its client does not follow the
 * protocol, or does not read.
 */
import { Cause, Deferred, Effect, FiberSet } from "effect"
import type { Socket } from "node:net"
import { type Messages, RedisError, type Reply } from "./Reply.ts"
import { type Command, CommandReader, encode, NoResp, type Protocol } from "./Resp.ts"
import type { Step, Talk } from "./CommandDispatcher.ts"

/** Answers that the client has not read. Those of lock commands are short. */
const unreadBytesMax = 1024 * 1024

/** Commands under way. If there are more, the next ones are read later. */
const underWayMax = 1_000

/** How many commands of one client begin before all others have their turn. */
const inOneTurn = 32

interface Answer {
  /** Null until it is known. */
  text: string | null
  readonly done: Deferred.Deferred<void>
}

export interface ConnectionOptions {
  readonly socket: Socket
  readonly talk: Talk
  readonly protocol: () => Protocol
  readonly commandBytesMax: number
  /** Waits until all others have had their turn. */
  readonly turn: Effect.Effect<void>
  /** Called for each command, and for each one that is refused. */
  readonly noteCommand: () => void
  readonly noteRefusal: (error: RedisError) => void
}

export class Connection {
  readonly #options: ConnectionOptions
  /** In the order of their commands. */
  readonly #answers: Array<Answer> = []
  /** The latest command that uses a key. */
  readonly #latest = new Map<string, Deferred.Deferred<void>>()

  constructor(options: ConnectionOptions) {
    this.#options = options
  }

  /** Reads until the connection ends. What is still under way then is interrupted. */
  readonly serve = Effect.fnUntraced(function*(
    this: Connection,
    first: ReadonlyArray<Uint8Array>,
    pull: Effect.Effect<ReadonlyArray<Uint8Array>, unknown>
  ) {
    const run = yield* FiberSet.makeRuntime()
    const reader = new CommandReader(this.#options.commandBytesMax)
    let chunks = first
    let begun = 0
    while (true) {
      for (const chunk of chunks) {
        const commands = this.#commandsIn(reader, chunk)
        if (commands === null) return
        for (const command of commands) {
          const step = this.#options.talk.take(command)
          if (step === null) return
          const answer = this.#begin(step, run)
          if (step.isFirst || step.isLast) yield* Deferred.await(answer.done)
          if (step.isLast) return
          if (this.#answers.length > underWayMax) yield* Deferred.await(this.#answers[0]!.done)
          if (++begun % inOneTurn === 0) yield* this.#options.turn
        }
      }
      chunks = yield* pull
    }
  }, Effect.scoped)

  /** Null if nobody knows where the next command begins. */
  #commandsIn(reader: CommandReader, chunk: Uint8Array): ReadonlyArray<Command> | null {
    try {
      return reader.push(chunk)
    } catch (error) {
      if (!(error instanceof NoResp)) throw error
      this.#options.socket.write(encode(new RedisError(`ERR Protocol error: ${error.message}`), 2), "latin1")
      return null
    }
  }

  #begin(step: Step, run: (effect: Effect.Effect<void>) => unknown): Answer {
    const answer: Answer = { text: null, done: Deferred.makeUnsafe<void>() }
    const before = step.keys.flatMap((key) => this.#latest.get(key) ?? [])
    for (const key of step.keys) this.#latest.set(key, answer.done)
    this.#answers.push(answer)
    this.#options.noteCommand()
    const reply = before.length === 0
      ? step.reply
      : Effect.andThen(Effect.forEach(before, Deferred.await, { discard: true }), step.reply)
    run(Effect.map(this.#orError(reply), (known) => {
      answer.text = encode(known, this.#options.protocol())
      for (const key of step.keys) if (this.#latest.get(key) === answer.done) this.#latest.delete(key)
      Deferred.doneUnsafe(answer.done, Effect.void)
      this.#write()
    }))
    return answer
  }

  #orError(reply: Step["reply"]): Effect.Effect<Reply | Messages> {
    return reply.pipe(
      Effect.catch((error) => {
        this.#options.noteRefusal(error)
        return Effect.succeed(error)
      }),
      Effect.catchCause((cause) =>
        Cause.hasInterruptsOnly(cause)
          ? Effect.failCause(cause as Cause.Cause<never>)
          : Effect.as(Effect.logError("A command of a Redis client has failed", cause), broken)
      )
    )
  }

  /** Writes all answers that are known, up to the first one that is not. */
  #write(): void {
    const { socket } = this.#options
    const known = this.#answers.findIndex((answer) => answer.text === null)
    const text = this.#answers.splice(0, known < 0 ? this.#answers.length : known).map((answer) => answer.text).join("")
    if (text === "" || !socket.writable) return
    socket.write(text, "latin1")
    if (socket.writableLength > unreadBytesMax) socket.destroy()
  }
}

const broken = new RedisError("ERR The node could not answer this. Its log says why.")
