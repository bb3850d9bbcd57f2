/**
 * Tracks the API version of the nodes behind a URL, from the `Holdfast-Api` response header. Nodes of the first release
 * omit the header. They address locks only by path and do not support long polling.
 *
 * Behind a load balancer, the next request may reach an older node. If that node does not recognize the request, the
 * client resends it in the older form.
 */
import { Context, Effect } from "effect"
import { HttpClient } from "effect/http"

interface ResponseInfo {
  readonly status: number
  readonly version: number
}

/** The callback that receives the status and API version of each HTTP response in the current Effect context. */
const Listener = Context.Reference<(response: ResponseInfo) => void>("client/transport/Listener", {
  defaultValue: () => () => {}
})

/** Wraps an HTTP client so that it reports the status and API version of each node response to `Listener`. */
export const withVersionListener = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
  HttpClient.tap(client, ({ headers, status }) =>
    Effect.map(Listener, (listener) => {
      const version = headers["holdfast-api"]
      // A proxy's own error page lacks the header too, and says nothing about the nodes.
      const isFromNode = version !== undefined || status < 300 ||
        headers["content-type"]?.startsWith("application/problem+json") === true && unknownStatus.has(status)
      if (isFromNode) listener({ status, version: Number(version ?? 1) })
    }))

export class NodeVersion {
  #latest = 1

  /** Runs the request and records the API version of its response. */
  note<A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.provideService(request, Listener, ({ version }) => {
      this.#latest = version
    })
  }

  /**
   * Sends the `newer` request if the most recent response had API version `since` or later. Otherwise sends the `older`
   * request.
   */
  either<A, E, F = E>(newer: Effect.Effect<A, E>, older: Effect.Effect<A, F>, since = 2): Effect.Effect<A, E | F> {
    return Effect.suspend(() => {
      if (this.#latest < since) return this.note(older)
      let isUnknown = false
      const listener = ({ status, version }: ResponseInfo) => {
        // The first release rejects the newer request, so a success without the header is a proxy's own page.
        if (version > 1 || status >= 300) this.#latest = version
        isUnknown = version < since && unknownStatus.has(status)
      }
      return Effect.catchIf(Effect.provideService(newer, Listener, listener), () => isUnknown, () => this.note(older))
    })
  }
}

/** The HTTP status codes with which an older node rejects an unknown path, method or field. */
const unknownStatus = new Set([400, 404, 405])
