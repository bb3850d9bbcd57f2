/**
 * Adds the streaming API to the HTTP transport. A connection is a WebSocket if the address allows it, and plain HTTP
 * otherwise. Watches always use HTTP, and so does the diagnosis of an unreachable address.
 *
 * An address may be a load balancer, so it is dialed several times, with staggered starts, until a suitable node
 * responds.
 */
import { Clock, Effect, Exit, Scope } from "effect"
import { NoAnswer } from "../../ClientErrors.ts"
import { staggered } from "../../engine/Staggered.ts"
import type { ClientTransport, Link, OnOutcomes, Preference } from "../ClientTransport.ts"
import { AddressBook } from "./AddressBook.ts"
import { DialFailed, type DialSocket } from "./MessageSocket.ts"
import { StreamingConnection } from "./StreamingConnection.ts"

type Transport = ClientTransport["Service"]

const dialsMax = 4
const staggerMillis = 200
const dialMillisMax = 3_000

/** Until a client has streamed, HTTP starts after this many dials, because a proxy may ignore upgrades. */
const dialsBeforeHttp = 2

/** How long a client that has streamed keeps dialing an address at which HTTP works. */
const confirmMillis = 1_000

interface Shared {
  readonly http: Transport
  readonly dial: DialSocket
  readonly book: AddressBook
  hasLoggedFallback: boolean
}

export const withStreaming = (http: Transport, dial: DialSocket): Effect.Effect<Transport> =>
  Effect.map(Clock.Clock, (clock) => {
    const book = new AddressBook(http.nodes, () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6)
    const shared: Shared = { http, dial, book, hasLoggedFallback: false }
    return {
      ...http,
      nodesNow: Effect.tap(http.nodesNow ?? Effect.succeed(http.nodes), (all) => Effect.sync(() => book.update(all))),
      connect: (address, onOutcomes, { avoid, needsStream } = {}) =>
        Effect.suspend(() => {
          const attempt = new ConnectAttempt(shared, address, onOutcomes, avoid)
          return needsStream === true ? attempt.stream() : attempt.streamOrHttp()
        })
    }
  })

type Connect<E> = Effect.Effect<Link, E, Scope.Scope>

const timedOut = new DialFailed({ kind: "transient", why: "no response to the WebSocket handshake" })
const unsuitable = new DialFailed({ kind: "transient", why: "reached only nodes that are slow or not ready" })

class ConnectAttempt {
  readonly #shared: Shared
  readonly #address: string
  readonly #onOutcomes: OnOutcomes
  readonly #avoid: Preference["avoid"]
  /** The latest failure of a dial. Any kind but `transient` is kept, and prevents further dials. */
  #failure = timedOut
  #httpError: NoAnswer | null = null

  constructor(shared: Shared, address: string, onOutcomes: OnOutcomes, avoid: Preference["avoid"]) {
    this.#shared = shared
    this.#address = address
    this.#onOutcomes = onOutcomes
    this.#avoid = avoid
  }

  stream(): Connect<NoAnswer> {
    const { book } = this.#shared
    // A client that streams from another address cannot tell a proxy that drops upgrades from a node that is down.
    const servesHttp = () => this.#failure.kind === "unsupported" || (book.usesHttp(this.#address) && !book.hasStreamed)
    return Effect.tapError(this.#firstOf(this.#dials()), () => servesHttp() ? this.#recordFailure() : Effect.void)
  }

  streamOrHttp(): Connect<NoAnswer> {
    const { book } = this.#shared
    if (book.isHttpOnly(this.#address)) return this.#http()
    const fallback = Effect.suspend(() => this.#fallback())
    return this.#firstOf(this.#dials().toSpliced(book.hasStreamed ? dialsMax : dialsBeforeHttp, 0, fallback))
  }

  /** The last dial accepts any node, because the cluster may have no other. */
  #dials(): ReadonlyArray<Connect<DialFailed | NoAnswer>> {
    const dial = Effect.suspend(() => this.#failure.kind === "transient" ? this.#dial() : Effect.fail(this.#failure))
    const isSuitable = ({ isReady, nodeId }: Link) => isReady === true && nodeId !== this.#avoid
    return [...Effect.replicate(Effect.filterOrFail(dial, isSuitable, () => unsuitable), dialsMax - 1), dial]
  }

  #dial(): Connect<DialFailed> {
    const address = this.#address
    const { book, dial } = this.#shared
    return dial(address).pipe(
      Effect.flatMap((socket) => StreamingConnection.open(socket, this.#onOutcomes)),
      Effect.timeoutOrElse({ duration: dialMillisMax, orElse: () => Effect.fail(timedOut) }),
      Effect.tapError((failure) =>
        Effect.sync(() => {
          if (this.#failure.kind === "transient") this.#failure = failure
        })
      ),
      Effect.map((connection): Link => {
        const { nodeId, ready } = connection.node
        book.streamed(address, nodeId)
        return {
          address,
          nodeId,
          isReady: ready,
          send: (groups) => connection.send(groups),
          ended: Effect.flatMap(connection.ended, (why) => Effect.fail(new NoAnswer({ address, why }))),
          nextMove: book.movesFromStream(address, connection)
        }
      })
    )
  }

  #fallback(): Connect<NoAnswer> {
    const http = Effect.tap(this.#http(), () => this.#recordFailure())
    const { kind } = this.#failure
    if (!this.#shared.book.hasStreamed || kind === "unsupported" || kind === "unauthenticated") return http
    // The node may have returned since the dials failed. Over HTTP, each waiter would open its own connection.
    return Effect.flatMap(Effect.scoped(this.#http()), () => {
      this.#failure = timedOut
      return this.#firstOf(this.#dials()).pipe(Effect.timeout(confirmMillis), Effect.catch(() => http))
    })
  }

  #http(): Connect<NoAnswer> {
    const { book, http } = this.#shared
    return Effect.mapBoth(http.connect(this.#address, this.#onOutcomes), {
      onSuccess: (link) => ({ ...link, nextMove: book.movesFromHttp(this.#address) }),
      onFailure: (error) => this.#httpError = error
    })
  }

  #recordFailure(): Effect.Effect<void> {
    const shared = this.#shared
    const { kind, why } = this.#failure
    // The next connection may have a valid key.
    if (kind === "unauthenticated") return Effect.void
    shared.book.failed(this.#address, kind === "unsupported")
    if (shared.hasLoggedFallback || !shared.book.isHttpOnly(this.#address)) return Effect.void
    shared.hasLoggedFallback = true
    return Effect.logInfo(`the streaming API is not available at ${this.#address} (${why}); the client uses plain HTTP`)
  }

  /** Returns the first connection that opens, and closes the others. */
  #firstOf(attempts: ReadonlyArray<Connect<DialFailed | NoAnswer>>): Connect<NoAnswer> {
    return Effect.flatMap(Effect.scope, (parent) => {
      const scopes = attempts.map(() => Scope.forkUnsafe(parent))
      const scoped = scopes.map((scope, at) =>
        Scope.provide(attempts[at]!, scope).pipe(
          Effect.onError(() => close(scope)),
          Effect.map((link) => ({ link, scope }))
        )
      )
      return staggered(scoped, staggerMillis).pipe(
        Effect.onExit((exit) =>
          Effect.forEach(scopes.filter((scope) => Exit.isFailure(exit) || scope !== exit.value.scope), close)
        ),
        Effect.mapBoth({
          onSuccess: ({ link }) => link,
          onFailure: () => this.#httpError ?? new NoAnswer({ address: this.#address, why: this.#failure.why })
        })
      )
    })
  }
}

const close = (scope: Scope.Closeable): Effect.Effect<void> => Scope.close(scope, Exit.void)
