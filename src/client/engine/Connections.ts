/**
 * Owns all connections of one client. Each connection's scope is a child of the client's, so closing the client closes
 * every connection, whether it is being dialed, in use, hedging or draining.
 *
 * A connection that is no longer used drains before it closes, for two reasons. Closing it can make the node cancel the
 * acquires that wait on it, until the client has resent them. And only the response to an `OpenSession` identifies the
 * new session, which the client must end if it has opened another one in the meantime.
 */
import { Effect, Exit, Latch, Scope } from "effect"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { NoAnswer } from "../ClientErrors.ts"
import type { ClientTransport, Link, Preference } from "../transport/ClientTransport.ts"
import { type Batch, type Dispatcher, responseMillisMax } from "./Dispatcher.ts"

export interface Connection {
  readonly link: Link
  readonly responses: Responses
  readonly close: Effect.Effect<void>
}

/** Takes over a new connection without being interrupted, and returns the connection to use. */
export type Adopt = (opened: Connection) => Effect.Effect<Connection>

/** Whether a connection's outcomes go to the dispatcher, wait until a hedge is decided, or are no longer valid. */
type Mode = "deliver" | "buffer" | "ignore"

const drainingMax = 8

export class Connections {
  readonly #dispatcher: Dispatcher
  readonly #transport: ClientTransport["Service"]
  readonly #scope: Scope.Scope
  /** The draining connections, oldest first, each with the latch that closes it early. */
  readonly #draining = new Map<Connection, Latch.Latch>()

  constructor(dispatcher: Dispatcher, transport: ClientTransport["Service"], scope: Scope.Scope) {
    this.#dispatcher = dispatcher
    this.#transport = transport
    this.#scope = scope
  }

  /** Opens a connection that outlives the calling fiber. */
  open(
    address: string,
    preference: Preference,
    adopt: Adopt,
    mode: Mode = "deliver"
  ): Effect.Effect<Connection, NoAnswer> {
    const dispatcher = this.#dispatcher
    return Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function*() {
        const scope = yield* Scope.fork(this.#scope)
        const close = Effect.uninterruptible(Scope.close(scope, Exit.void))
        const responses = new Responses(dispatcher, mode)
        const connect = this.#transport.connect(address, (outcomes) => responses.receive(outcomes), preference)
        const link = yield* restore(connect).pipe(
          Scope.provide(scope),
          Effect.tapError(({ address, why }) => Effect.sync(() => dispatcher.nodeErrors.set(address, why))),
          Effect.onError(() => close)
        )
        return yield* adopt({ link, responses, close })
      })
    )
  }

  /** Closes the connection in use once it has drained. Its responses remain valid until `supersedeDraining`. */
  retire(old: Connection): Effect.Effect<void> {
    return this.#closeAfter(old, old.link.drained ?? pendingOpens(old))
  }

  /** Closes a connection that has lost a hedge. It carries no acquires. */
  discard(loser: Connection): Effect.Effect<void> {
    loser.responses.setMode("ignore")
    return this.#closeAfter(loser, pendingOpens(loser))
  }

  supersedeDraining(): void {
    for (const { responses } of this.#draining.keys()) responses.setMode("ignore")
  }

  #closeAfter(old: Connection, drained: Effect.Effect<void> | null): Effect.Effect<void> {
    if (drained === null) return old.close
    const evicted = Latch.makeUnsafe(false)
    if (this.#draining.size >= drainingMax) [...this.#draining.values()].at(-drainingMax)!.openUnsafe()
    this.#draining.set(old, evicted)
    return Effect.raceFirst(drained, evicted.await).pipe(
      Effect.andThen(old.close),
      Effect.map(() => this.#draining.delete(old)),
      Effect.forkIn(this.#scope),
      Effect.asVoid
    )
  }
}

export const send = ({ link, responses }: Connection, batch: Batch): Effect.Effect<void, NoAnswer> => {
  responses.expect(batch)
  return link.send(batch)
}

/** Waits for the responses to the connection's `OpenSession` requests. Null if there are no such requests. */
const pendingOpens = ({ link, responses }: Connection): Effect.Effect<void> | null =>
  responses.isOpeningSession
    ? Effect.raceFirst(responses.sessionsOpened, link.ended).pipe(Effect.timeout(responseMillisMax), Effect.ignore)
    : null

/** Routes the outcomes of one connection. A new session always reaches the dispatcher, which uses or ends it. */
class Responses {
  readonly #dispatcher: Dispatcher
  readonly #buffered: Array<Outcome> = []
  /** The IDs of the `OpenSession` requests that have no response yet. */
  readonly #opening = new Set<number>()
  /** Opens when outcomes are buffered or an `OpenSession` gets its response. */
  readonly #changed = Latch.makeUnsafe(false)
  #mode: Mode

  constructor(dispatcher: Dispatcher, mode: Mode) {
    this.#dispatcher = dispatcher
    this.#mode = mode
  }

  get isOpeningSession(): boolean {
    return this.#opening.size > 0
  }

  get sessionsOpened(): Effect.Effect<void> {
    return this.#until(() => !this.isOpeningSession)
  }

  /** Waits for a buffered outcome. */
  outcomeOf(id: number): Effect.Effect<Outcome> {
    const find = () => this.#buffered.find((outcome) => "id" in outcome && outcome.id === id)
    return Effect.map(this.#until(() => find() !== undefined), () => find()!)
  }

  expect(batch: Batch): void {
    for (const { operations, session } of batch) {
      if (session !== undefined) continue
      for (const { _tag, id } of operations) if (_tag === "OpenSession") this.#opening.add(id)
    }
  }

  /** Sets the mode for buffered and future outcomes. */
  setMode(mode: Mode): void {
    this.#mode = mode
    if (this.#buffered.length > 0) this.#route(this.#buffered.splice(0))
  }

  receive(outcomes: ReadonlyArray<Outcome>): void {
    this.#route(outcomes)
    if (this.#mode !== "buffer" && !this.isOpeningSession) return
    for (const outcome of outcomes) if ("id" in outcome) this.#opening.delete(outcome.id)
    this.#changed.openUnsafe()
  }

  #route(outcomes: ReadonlyArray<Outcome>): void {
    if (this.#mode === "deliver") this.#dispatcher.receive(outcomes)
    else if (this.#mode === "buffer") this.#buffered.push(...outcomes)
    else for (const outcome of outcomes) if (outcome._tag === "SessionOpened") this.#dispatcher.receive([outcome])
  }

  #until(condition: () => boolean): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (condition()) return Effect.void
      this.#changed.closeUnsafe()
      return Effect.andThen(this.#changed.await, this.#until(condition))
    })
  }
}
