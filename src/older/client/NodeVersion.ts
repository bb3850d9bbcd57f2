/**
 * What the nodes behind a URL understand, by the header `Holdfast-Api` of their answers. Nodes of the first release
 * send no such header: they know locks only by their paths, and do not know waits in pieces.
 *
 * Behind a load balancer the next node may be an older one. It refuses what it does not know, and then gets the older
 * form of the request.
 */
import { Context, Effect } from "effect"
import { HttpClient } from "effect/http"

interface Answered {
  readonly status: number
  readonly version: number
}

/** Called for each answer to a request inside. */
const Listener = Context.Reference<(answer: Answered) => void>("client/transport/Listener", {
  defaultValue: () => () => {}
})

/** The same client, which also reports each answer to the listener. */
export const withVersionListener = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
  HttpClient.transform(
    client,
    (answered) =>
      Effect.tap(answered, ({ headers, status }) =>
        Effect.map(Listener, (tell) =>
          tell({ status, version: Number(headers["holdfast-api"] ?? 1) })))
  )

export class NodeVersion {
  #latest = 1

  /** Notes the version of each answer. */
  note<A, E>(asked: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.provideService(asked, Listener, ({ version }) => {
      this.#latest = version
    })
  }

  /** Sends the newer form if the last node that answered knew it. It came with the version `since`. */
  either<A, E, F = E>(newer: Effect.Effect<A, E>, older: Effect.Effect<A, F>, since = 2): Effect.Effect<A, E | F> {
    return Effect.suspend(() => {
      if (this.#latest < since) return this.note(older)
      let isUnknown = false
      const listener = ({ status, version }: Answered) => {
        this.#latest = version
        isUnknown = version < since && unknownStatus.has(status)
      }
      return Effect.catchIf(Effect.provideService(newer, Listener, listener), () => isUnknown, () => this.note(older))
    })
  }
}

/** The statuses for a path, a method or a field that a node does not know. */
const unknownStatus = new Set([400, 404, 405])
