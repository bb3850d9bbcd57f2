/**
 * The client's side of one connection to the streaming API. It matches responses to requests, and reports the state of
 * the node. A message that cannot be decoded ends the connection, so the engine retries on a new connection.
 */
import { Deferred, Effect, Option, type Scope, Stream } from "effect"
import { InvalidRequest } from "../../../api/Problems.ts"
import type { Group, Operation, Outcome } from "../../../api/rpc/StreamProtocol.ts"
import { runsUnsupportedRelease } from "../../../api/SupportedReleases.ts"
import { ShortLivedMap } from "../../../data/ShortLivedMap.ts"
import type { OnOutcomes, SessionNotice } from "../ClientTransport.ts"
import { isRetryableStatus } from "../HttpOperations.ts"
import type { DialOptions } from "../NetworkTransport.ts"
import * as Messages from "./Messages.ts"
import { DialFailed, type MessageSocket } from "./MessageSocket.ts"

type Listener = Pick<DialOptions, "onNode" | "onRequestLost">

export class StreamingConnection {
  readonly #socket: MessageSocket
  readonly #onOutcomes: OnOutcomes
  readonly #listener: Listener
  /** The kind of each request that has no response yet. */
  readonly #pending = new ShortLivedMap<number, Operation["_tag"]>()
  readonly #identified = Deferred.makeUnsafe<void, DialFailed>()
  readonly #ended = Deferred.makeUnsafe<string>()
  #limits!: Messages.Limits

  private constructor(socket: MessageSocket, onOutcomes: OnOutcomes, listener: Listener) {
    this.#socket = socket
    this.#onOutcomes = onOutcomes
    this.#listener = listener
  }

  /** Reads from the socket until the scope closes. Succeeds when the node has identified itself. */
  static readonly open = Effect.fnUntraced(function*(
    socket: MessageSocket,
    onOutcomes: OnOutcomes,
    listener: Listener
  ): Effect.fn.Return<StreamingConnection, DialFailed, Scope.Scope> {
    const connection = new StreamingConnection(socket, onOutcomes, listener)
    yield* socket.messages.pipe(
      Stream.runForEachArray((messages) => Effect.sync(() => messages.forEach((text) => connection.#receive(text)))),
      Effect.ensuring(Effect.sync(() => connection.#end("ended the connection"))),
      Effect.forkScoped({ startImmediately: true })
    )
    yield* Deferred.await(connection.#identified)
    return connection
  })

  /** Waits for the connection to end, and returns the reason. */
  get ended(): Effect.Effect<string> {
    return Deferred.await(this.#ended)
  }

  send(groups: ReadonlyArray<Group>): Effect.Effect<void> {
    return Effect.suspend(() => Effect.forEach(this.#encode(groups), this.#socket.send, { discard: true }))
  }

  #encode(groups: ReadonlyArray<Group>): ReadonlyArray<string> {
    const limits = this.#limits
    const renewals: Array<string> = []
    const others: Array<string> = []
    for (const group of groups) {
      for (const operation of group.operations) {
        const request = Messages.encodeRequest(group, operation)
        if (Messages.fitsInMessage(request, limits)) {
          this.#pending.set(operation.id, operation._tag)
          if (operation._tag === "RenewSession") renewals.push(request)
          else others.push(request)
        } else this.#onOutcomes([{ _tag: "Failed", id: operation.id, problem: tooLarge(limits) }])
      }
    }
    // A lease must not depend on how long the node takes for the other requests.
    return Messages.packMessages(renewals.concat(others), limits)
  }

  #receive(message: string): void {
    if (Deferred.isDoneUnsafe(this.#ended)) return
    const outcomes: Array<Outcome> = []
    const isValid = Option.exists(
      Messages.decodeMessage(message),
      (items) => items.every((item) => "event" in item ? this.#event(item, outcomes) : this.#response(item, outcomes))
    )
    if (outcomes.length > 0) this.#onOutcomes(outcomes)
    if (!isValid) this.#end("sent an unexpected message")
  }

  /** Adds the outcome of a response. Returns false if the response is invalid. */
  #response(item: Messages.Item, outcomes: Array<Outcome>): boolean {
    const id = Number(item["id"])
    const operation = this.#pending.get(id)
    if (operation === undefined) return true
    this.#pending.delete(id)
    const { status } = item
    const outcome = Messages.decodeResponse(operation, id, item)
    if (Option.isSome(outcome)) outcomes.push(outcome.value)
    // A new connection would not help with an overloaded gateway or an internal error, so only the request is retried.
    else if (typeof status === "number" && isRetryableStatus(status)) {
      this.#listener.onRequestLost?.(id, `responded with status ${status}`)
    } else return false
    return true
  }

  /** Handles an event. Returns false if the event is invalid. */
  #event(item: Messages.Item, outcomes: Array<Outcome | SessionNotice>): boolean {
    if (item["event"] === "node") {
      const node = Messages.decodeNodeEvent(item)
      if (Option.isNone(node)) return false
      const { clusterId, leaderId, limits, nodeId, ready } = node.value
      if (limits.losses === undefined) {
        // The handshake has no version header, so the client leaves the rejection to plain HTTP.
        const refused = new DialFailed({ kind: "refused", why: runsUnsupportedRelease })
        Deferred.doneUnsafe(this.#identified, Effect.fail(refused))
        return false
      }
      this.#limits = limits
      const state = { node: nodeId, leader: leaderId ?? "", isReady: ready, idleMillis: limits.idleMs }
      this.#listener.onNode?.(state, clusterId, typeof limits.sessions === "number")
      Deferred.doneUnsafe(this.#identified, Effect.void)
    } else if (item["event"] === "notice") {
      const notice = Messages.decodeNoticeEvent(item)
      if (Option.isNone(notice)) return false
      outcomes.push({ _tag: "RenewNow", session: notice.value.session })
    }
    return true
  }

  #end(why: string): void {
    Deferred.doneUnsafe(this.#ended, Effect.succeed(why))
    Deferred.doneUnsafe(this.#identified, Effect.fail(new DialFailed({ kind: "failed", why })))
  }
}

/** The node would close the connection for this request, and fail all other requests with it. */
const tooLarge = ({ messageBytes }: Messages.Limits) =>
  new InvalidRequest({ field: "body", detail: `The request is larger than the node's limit of ${messageBytes} bytes.` })
