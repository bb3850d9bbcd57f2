/**
 * The HTTP client with which Effect's exporter sends batches of spans. It performs the retries itself, because the
 * exporter's own retries include responses that OTLP forbids retrying.
 */
import { Clock, Duration, Effect, Layer, Random, Result } from "effect"
import { Headers, HttpClient, HttpClientError, type HttpClientResponse } from "effect/http"
import type { TraceSettings } from "../../config/TraceSettings.ts"

const retriesMax = 3
/** A batch is dropped if the collector requests a longer delay. */
const retryDelayMillisMax = 60_000

/** See "Retryable Response Codes" in the OTLP specification. */
const retryableStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504])

type Response = HttpClientResponse.HttpClientResponse
type Send = Effect.Effect<Response, HttpClientError.HttpClientError>

interface Failure {
  readonly reason: string
  readonly isRetryable: boolean
  readonly retryAfter?: string | undefined
}

/** Logs when exports start to fail or recover. The argument is null after a success. */
type StatusLog = (failure: string | null) => void

export const layer = ({ timeoutMillis }: TraceSettings, report: StatusLog) =>
  Layer.effect(
    HttpClient.HttpClient,
    Effect.map(
      HttpClient.HttpClient,
      HttpClient.transform((send: Send, request) =>
        sendOnce(send, timeoutMillis).pipe(
          Effect.tapError(({ reason }) => Effect.sync(() => report(reason))),
          withRetries,
          Effect.tap(() => Effect.sync(() => report(null))),
          // The exporter does not retry an `EncodeError`.
          Effect.mapError(() =>
            new HttpClientError.HttpClientError({ reason: new HttpClientError.EncodeError({ request }) })
          )
        )
      )
    )
  )

/** Also reads the response body, so that the timeout covers it. */
const sendOnce = (send: Send, timeoutMillis: number): Effect.Effect<Response, Failure> =>
  send.pipe(
    Effect.tap(({ arrayBuffer }) => arrayBuffer),
    Effect.mapError((): Failure => ({ reason: "cannot be reached", isRetryable: true })),
    Effect.filterOrFail(({ status }) => status < 300, ({ headers, status }): Failure => ({
      reason: `returned HTTP ${status}`,
      isRetryable: retryableStatuses.has(status),
      retryAfter: headers["retry-after"]
    })),
    Effect.timeoutOrElse({
      duration: timeoutMillis,
      orElse: () => Effect.fail<Failure>({ reason: "timed out", isRetryable: false })
    })
  )

const withRetries = (attempt: Effect.Effect<Response, Failure>, retries = 0): Effect.Effect<Response, Failure> =>
  attempt.pipe(Effect.catch(Effect.fnUntraced(function*(failure) {
    if (!failure.isRetryable || retries === retriesMax) return yield* Effect.fail(failure)
    const delayMillis = yield* retryDelayMillis(failure, retries)
    if (delayMillis > retryDelayMillisMax) return yield* Effect.fail(failure)
    return yield* Effect.delay(withRetries(attempt, retries + 1), delayMillis)
  })))

/** The delay that the collector has requested, or else exponential backoff with jitter. */
const retryDelayMillis = Effect.fnUntraced(function*({ retryAfter = "" }: Failure, retries: number) {
  const requested = Headers.parseRetryAfter(retryAfter)
  if (Result.isFailure(requested)) return 1_000 * 2 ** retries * (yield* Random.nextBetween(0.5, 1))
  return Duration.toMillis(Headers.retryAfterDelay(requested.success, yield* Clock.currentTimeMillis))
})

export const makeStatusLog = (endpoint: string): Effect.Effect<StatusLog> =>
  Effect.map(Effect.context<never>(), (services) => {
    let isFailing = false
    return (failure) => {
      if (isFailing === (failure !== null)) return
      isFailing = failure !== null
      const log = isFailing
        ? Effect.logWarning(`dropping traces: the collector ${failure}`)
        : Effect.logInfo("trace export has resumed")
      Effect.runForkWith(services)(Effect.annotateLogs(log, { endpoint }))
    }
  })
