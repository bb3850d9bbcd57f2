/**
 * Wraps every endpoint. It checks the query, reads the body within its limit, and turns each fault of the request or
 * of this node into a problem.
 *
 * A defect is logged with the template of the route. Nothing here logs a URL or a body, because both may contain
 * session ids.
 */
import { ByteSize, Cause, Effect, Layer, type Types } from "effect"
import {
  HttpIncomingMessage,
  type HttpServerError,
  HttpServerRequest,
  HttpServerRespondable,
  HttpServerResponse
} from "effect/http"
import { type HttpApiEndpoint, HttpApiError } from "effect/http-api"
import * as Api from "../../api/Api.ts"
import { makeSentences } from "../../api/Fields.ts"
import { Limits } from "../../api/Limits.ts"
import { InternalError, InvalidRequest, TooLarge, type Unreadable, UnsupportedMediaType } from "../../api/Problems.ts"
import { strangersBytesMax } from "../access/Caller.ts"
import { allowed, Guard } from "../access/Guard.ts"
import { Authenticate } from "./Authenticating.ts"
import { encodingFault, syntaxFault, withoutUnsetIn } from "./BodyText.ts"
import { type Sentences, toInvalidRequest } from "./InvalidRequests.ts"
import { checkQuery } from "./QueryCheck.ts"
import { type Zeros, zerosIn } from "./Unset.ts"

export const layer = Layer.effect(
  Api.RequestCheck,
  Effect.gen(function*() {
    const limits = yield* Limits
    const sentences = makeSentences(limits)
    const readBody = yield* makeReadBody(limits, sentences)
    return (handle, route) => {
      const { endpoint } = route
      const zeros = zerosIn([...endpoint.payload.values()].flatMap(({ schemas }) => schemas))
      const body = endpoint.payload.size === 0 ? HttpServerRequest.HttpServerRequest : readBody(zeros)
      const handleOrRefuse = Effect.matchEffect(Effect.zip(checkQuery(route), body), {
        onFailure: refuseBody,
        onSuccess: ([query, request]) =>
          handle.pipe(
            Effect.provideService(HttpServerRequest.ParsedSearchParams, query),
            Effect.provideService(HttpServerRequest.HttpServerRequest, request)
          )
      })
      return handleOrRefuse.pipe(
        Effect.catch((error): Answer =>
          HttpApiError.HttpApiSchemaError.is(error) ? refuse(error, endpoint, sentences) : Effect.fail(error)
        ),
        Effect.catchDefect((defect) => failInternally(defect, endpoint))
      )
    }
  })
).pipe(Layer.provide(Authenticate.layer))

type Answer = Effect.Effect<
  HttpServerResponse.HttpServerResponse,
  InternalError | Types.unhandled,
  HttpServerRequest.HttpServerRequest
>

type Refusal = InvalidRequest | TooLarge | Unreadable | UnsupportedMediaType

type Body = Effect.Effect<
  HttpServerRequest.HttpServerRequest,
  Refusal,
  HttpServerRequest.HttpServerRequest
>

/** The request with the text from which its body is decoded. */
const makeReadBody = Effect.fnUntraced(function*({ bodyBytesMax }: Limits, sentences: Sentences) {
  const authenticate = yield* Authenticate
  const checkStranger = authenticate(allowed(yield* Guard, "whoAmI", undefined, Effect.void))
  const maxBytes = ByteSize.bytes(bodyBytesMax)
  const tooLarge = new TooLarge({ detail: `A body has at most ${bodyBytesMax.toLocaleString("en-US")} bytes.` })
  const notUtf8 = (fault: string) =>
    new InvalidRequest({ field: "body", detail: `\`body\` ${fault}, and must be ${sentences.body}, in UTF-8.` })
  const toProblem = ({ reason }: HttpServerError.HttpServerError) =>
    reason._tag === "RequestParseError" && reason.reason === "BodyTooLarge" ? tooLarge : notUtf8("did not arrive whole")
  return (zeros: Zeros): Body =>
    Effect.gen(function*() {
      const request = yield* HttpServerRequest.HttpServerRequest
      // A long body is read only for callers that may do something here.
      if (Number(request.headers["content-length"] ?? Infinity) > strangersBytesMax) yield* checkStranger
      if (!isPlain(request.headers["content-encoding"])) return yield* compressed
      if (!isJson(request.headers["content-type"])) return yield* new UnsupportedMediaType()
      const bytes = yield* request.arrayBuffer.pipe(
        Effect.provideService(HttpIncomingMessage.MaxBodySize, maxBytes),
        Effect.mapError(toProblem)
      )
      const fault = encodingFault(new Uint8Array(bytes))
      if (fault !== null) return yield* notUtf8(fault)
      const sent = yield* Effect.orDie(request.text)
      const text = withoutUnsetIn(sent, zeros)
      // Everything else of the request stays the same. Its class has no way to set the body.
      return text === sent ? request : Object.create(request, { text: { value: Effect.succeed(text) } })
    })
})

const compressed = new UnsupportedMediaType({
  detail: "The body is compressed, which this node does not accept. Send it without `Content-Encoding`."
})

const isPlain = (contentEncoding = "identity"): boolean => /^\s*(identity)?\s*$/i.test(contentEncoding)

/** Tells the client with which encodings of the body it may repeat the request (RFC 9110 §12.5.3). */
const refuseBody = (problem: Refusal) =>
  Effect.map(
    HttpServerRespondable.toResponse(problem),
    (response) =>
      problem === compressed ? HttpServerResponse.setHeader(response, "accept-encoding", "identity") : response
  )

const isJson = (contentType: string | undefined): boolean =>
  contentType === undefined || /^\s*application\/json\s*(;|$)/i.test(contentType)

const refuse = (error: HttpApiError.HttpApiSchemaError, endpoint: HttpApiEndpoint.Top, sentences: Sentences) =>
  error.kind === "Body" || error.kind === "ResponseHeaders"
    ? failInternally(error.cause, endpoint)
    : Effect.flatMap(
      error.kind === "Payload" ? sentText : Effect.succeed("{}"),
      (text) => HttpServerRespondable.toResponse(toInvalidRequest(error.cause.issue, sentences, faultOf(text)))
    )

// The body has already been read; this does not read it again.
const sentText = Effect.flatMap(HttpServerRequest.HttpServerRequest, ({ text }) => Effect.orDie(text))

const faultOf = (text: string): string => text === "" ? "is missing" : `is no JSON${syntaxFault(text)}`

const failInternally = (defect: unknown, { method, path }: HttpApiEndpoint.Top) =>
  Effect.andThen(
    Effect.logError(`A defect in ${method} ${path}`, Cause.die(defect)),
    Effect.fail(new InternalError())
  )
