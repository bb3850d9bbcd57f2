/**
 * Counts and times requests by method and route. Unknown paths and unusual methods count as `other`, so that a client
 * cannot make the node keep many counters.
 */
import { type Clock, Effect } from "effect"
import type { HttpServerResponse } from "effect/http"
import { countResponse, type Traffic } from "../metrics/Traffic.ts"

type Answer<E, R> = Effect.Effect<HttpServerResponse.HttpServerResponse, E, R>

/** The request has just come, and `answer` is run at once. */
export const measure = <E, R>(
  answer: Answer<E, R>,
  traffic: Traffic,
  method: string,
  route: string | undefined,
  clock: Clock.Clock
): Answer<E, R> => {
  const since = clock.currentTimeNanosUnsafe()
  traffic.httpRequestsOpen += 1
  return Effect.onExit(answer, (exit) => {
    traffic.httpRequestsOpen -= 1
    const status = exit._tag === "Success" ? exit.value.status : hungUp
    const seconds = Number(clock.currentTimeNanosUnsafe() - since) / 1e9
    countResponse(traffic, methods.has(method) ? method : "other", route ?? "other", status, seconds)
    return Effect.void
  })
}

const methods = new Set(["GET", "HEAD", "POST", "DELETE", "OPTIONS"])

/** The client has closed the connection and gets no answer: nginx's number for that. */
const hungUp = 499
