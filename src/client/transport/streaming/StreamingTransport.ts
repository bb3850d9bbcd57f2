/**
 * Adds the streaming API to the HTTP transport. A connection is a WebSocket if the address allows it, and plain HTTP
 * otherwise. Watches always use HTTP, and so does the diagnosis of an unreachable address.
 *
 * An address may be a load balancer, so it is dialed several times, with staggered starts, until a suitable node
 * responds. The first connection to an avoided or unready node is kept as a standby, in case there is no other.
 */
import { Clock, Deferred, Duration, Effect, Exit, Scope } from "effect"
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

/** No call waits for the upgrade of an HTTP connection, and a slow handshake must not count as a rejection. */
const upgradeMillisMax = 10_000

/** How long the other dials may take after the standby has opened. */
const standbyMillis = dialsMax * staggerMillis

/** Until a client has streamed, HTTP starts after this many dials, because a proxy may ignore upgrades. */
const dialsBeforeHttp = 2

/** How long a client that has streamed keeps dialing an address at which HTTP works, plus twice the HTTP latency. */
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

interface Opened {
  readonly link: Link
  readonly scope: Scope.Closeable
}

type Connect<E> = Effect.Effect<Link, E, Scope.Scope>

const timedOut = new DialFailed({ kind: "transient", why: "no response to the WebSocket handshake" })

class ConnectAttempt {
  readonly #shared: Shared
  readonly #address: string
  readonly #onOutcomes: OnOutcomes
  readonly #avoid: Preference["avoid"]
  /** The latest failure of a dial. Any kind but `transient` is kept, and prevents further dials. */
  #failure = timedOut
  #httpError: NoAnswer | null = null
  #hasReachedNode = false
  #isUpgrade = false

  constructor(shared: Shared, address: string, onOutcomes: OnOutcomes, avoid: Preference["avoid"]) {
    this.#shared = shared
    this.#address = address
    this.#onOutcomes = onOutcomes
    this.#avoid = avoid
  }

  stream(): Connect<NoAnswer> {
    const { book } = this.#shared
    // A client that streams from another address cannot tell a proxy that drops upgrades from a node that is down.
    this.#isUpgrade = book.usesHttp(this.#address) && !book.hasStreamed
    const servesHttp = () => this.#isUpgrade || this.#failure.kind === "unsupported"
    return Effect.tapError(this.#firstOf(this.#dials()), () => servesHttp() ? this.#recordFailure() : Effect.void)
  }

  streamOrHttp(): Connect<NoAnswer> {
    const { book } = this.#shared
    if (book.isHttpOnly(this.#address)) return this.#http()
    const fallback = Effect.suspend(() => this.#hasReachedNode ? Effect.fail(this.#error) : this.#fallback())
    return this.#firstOf(this.#dials().toSpliced(book.hasStreamed ? dialsMax : dialsBeforeHttp, 0, fallback))
  }

  get #error(): NoAnswer {
    return this.#httpError ?? new NoAnswer({ address: this.#address, why: this.#failure.why })
  }

  #dials(): ReadonlyArray<Connect<DialFailed | NoAnswer>> {
    const dial = Effect.suspend(() => this.#failure.kind === "transient" ? this.#dial() : Effect.fail(this.#failure))
    return Effect.replicate(dial, dialsMax)
  }

  #dial(): Connect<DialFailed> {
    const address = this.#address
    const { book, dial } = this.#shared
    const duration = this.#isUpgrade ? upgradeMillisMax : dialMillisMax
    return dial(address).pipe(
      Effect.bindTo("socket"),
      Effect.bind("connection", ({ socket }) => StreamingConnection.open(socket, this.#onOutcomes)),
      Effect.timeoutOrElse({ duration, orElse: () => Effect.fail(timedOut) }),
      Effect.tapError((failure) =>
        Effect.sync(() => {
          if (this.#failure.kind === "transient") this.#failure = failure
        })
      ),
      Effect.map(({ connection, socket }): Link => {
        const { nodeId, ready } = connection.node
        this.#hasReachedNode = true
        book.streamed(address, nodeId)
        return {
          ...socket.rotation,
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
    return Effect.flatMap(Effect.timed(Effect.scoped(this.#http())), ([latency]) => {
      const millis = confirmMillis + 2 * Duration.toMillis(latency)
      this.#failure = timedOut
      return this.#firstOf(this.#dials()).pipe(Effect.timeout(millis), Effect.catch(() => http))
    })
  }

  #http(): Connect<NoAnswer> {
    const { book, http } = this.#shared
    return http.connect(this.#address, this.#onOutcomes).pipe(
      Effect.tapError((error) => Effect.sync(() => this.#httpError = error)),
      Effect.map((link) => ({ ...link, nextMove: book.movesFromHttp(this.#address) }))
    )
  }

  #recordFailure(): Effect.Effect<void> {
    const shared = this.#shared
    const { kind, why } = this.#failure
    // The next connection may have a valid key.
    if (kind === "unauthenticated") return Effect.void
    shared.book.failed(this.#address, { isDefinite: kind === "unsupported", isUpgrade: this.#isUpgrade })
    if (shared.hasLoggedFallback || !shared.book.isHttpOnly(this.#address)) return Effect.void
    shared.hasLoggedFallback = true
    return Effect.logInfo(`the streaming API is not available at ${this.#address} (${why}); the client uses plain HTTP`)
  }

  #isSuitable({ isReady, nodeId }: Link): boolean {
    return nodeId === undefined || (isReady === true && nodeId !== this.#avoid)
  }

  /** Returns the first suitable connection, or else the standby, and closes the others. */
  #firstOf(attempts: ReadonlyArray<Connect<DialFailed | NoAnswer>>): Connect<NoAnswer> {
    return Effect.flatMap(Effect.scope, (parent) => {
      const scopes = attempts.map(() => Scope.forkUnsafe(parent))
      const standby = Deferred.makeUnsafe<Opened>()
      const candidates = scopes.map((scope, at) =>
        Effect.gen({ self: this }, function*() {
          const link = yield* Effect.onError(Scope.provide(attempts[at]!, scope), () => close(scope))
          if (this.#isSuitable(link)) return { link, scope }
          if (!(yield* Deferred.succeed(standby, { link, scope }))) yield* close(scope)
          return yield* this.#error
        })
      )
      return staggered(candidates, staggerMillis).pipe(
        Effect.catch(() => Deferred.isDoneUnsafe(standby) ? Deferred.await(standby) : Effect.fail(this.#error)),
        Effect.raceFirst(Effect.tap(Deferred.await(standby), Effect.sleep(standbyMillis))),
        Effect.onExit((exit) =>
          Effect.forEach(scopes.filter((scope) => Exit.isFailure(exit) || scope !== exit.value.scope), close)
        ),
        Effect.map(({ link }) => link)
      )
    })
  }
}

const close = (scope: Scope.Closeable): Effect.Effect<void> => Effect.uninterruptible(Scope.close(scope, Exit.void))
