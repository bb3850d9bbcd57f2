/**
 * Server spans for the requests that a node receives. A span is named after the route template or the operation,
 * because a path may contain a session id.
 */
import { Effect, Exit } from "effect"
import type { HttpServerRequest, HttpServerResponse } from "effect/http"
import { noResponseNames, responseNames } from "../node/tracing/SpanAttributeValues.ts"
import { parentOf, type Tracing } from "../node/tracing/Tracing.ts"
import { operationNames, problemNames } from "./AuditAndMetricLabels.ts"
import type { Perform } from "./locks/SessionOperations.ts"

type Handler<E, R> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>

/** Traces an HTTP request, except for pages, health checks and event streams. */
export const aroundHttp = <E, R>(
  tracing: Tracing,
  { headers, method }: HttpServerRequest.HttpServerRequest,
  route: string | undefined,
  handler: Handler<E, R>
): Handler<E, R> => {
  if (route === undefined || !isTraced(route)) return handler
  return Effect.suspend(() => {
    const span = tracing.begin(`${method} ${route}`, {
      parent: parentOf(headers["traceparent"]),
      kind: "server",
      attributes: { "http.request.method": method, "http.route": route }
    })
    if (span === null) return handler
    const settle = (status: number, failure?: string) =>
      tracing.end(span, { "http.response.status_code": status }, failure)
    return handler.pipe(
      Effect.withParentSpan(span),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          if (Exit.isSuccess(exit)) {
            settle(exit.value.status, exit.value.status < 500 ? undefined : `HTTP status ${exit.value.status}`)
          } else settle(499)
        })
      )
    )
  })
}

const isTraced = (route: string): boolean => /^\/(v1|cluster)\//.test(route) && route !== "/v1/events"

/** Traces acquires and releases over client RPC, even if the client sends no trace context. */
export const aroundPerform = (tracing: Tracing, perform: Perform): Perform => (operation, inSession, settle) => {
  if (operation._tag !== "Acquire" && operation._tag !== "Release") return perform(operation, inSession, settle)
  const method = operationNames[operation._tag]
  const span = tracing.begin(`rpc ${method}`, {
    parent: parentOf(operation._tag === "Acquire" ? operation.traceparent : undefined),
    kind: "server",
    attributes: { "rpc.system": "holdfast", "rpc.method": method }
  })
  if (span === null) return perform(operation, inSession, settle)
  let isSettled = false
  const cancel = perform(operation, { ...inSession, parent: span }, (response) => {
    isSettled = true
    const outcome = "detail" in response ? problemNames[response._tag] : responseNames[response._tag]
    tracing.end(span, { "holdfast.outcome": outcome })
    settle(response)
  })
  return (reason) => {
    if (!isSettled) tracing.end(span, { "holdfast.outcome": noResponseNames.left })
    cancel(reason)
  }
}
