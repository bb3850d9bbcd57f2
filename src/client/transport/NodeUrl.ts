/**
 * Parses the base URL of a node, which may include a path, a user and a password. The password is sent in a header and
 * never appears in a message.
 */
import { Effect, Option } from "effect"
import type { HostAndPort } from "../../api/Address.ts"
import { keyHeader } from "../../api/Authentication.ts"
import { InvalidRequest } from "../../api/Problems.ts"

/** HTTP headers by name, or a function that returns them for each request. */
export type HttpHeaders = HeaderValues | (() => HeaderValues | PromiseLike<HeaderValues>)

type HeaderValues = Readonly<Record<string, string>>

export interface HttpNode {
  /** The URL without credentials or a trailing slash. */
  readonly url: string
  /** The headers for each request to this node. */
  readonly headers: Effect.Effect<HeaderValues, HeadersError>
}

/** A URL, or one IP address of a URL whose host name has several. */
export interface HttpTarget extends HttpNode {
  readonly ip?: string
}

export const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, "")

export const endpointOf = ({ href, port, protocol }: URL): HostAndPort => ({
  host: hostOf(href),
  port: Number(port || (protocol === "https:" ? 443 : 80))
})

/** The program's `headers` function failed. */
export class HeadersError {
  readonly _tag = "HeadersError"
  readonly why: string

  constructor(error: unknown) {
    this.why = `\`headers\` failed: ${error instanceof Error ? error.message : String(error)}`
  }
}

export const parseNode = (text: string, headers: HttpHeaders = {}, identity?: string): Option.Option<HttpNode> => {
  const url = URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol) || url.search !== "" || url.hash !== "") return Option.none()
  const { host, pathname, protocol } = url
  const basic = basicAuthorizationOf(url)
  const authorization = basic === null ? {} : { authorization: basic }
  const client = identity === undefined ? {} : { "holdfast-client": identity }
  return Option.some({
    url: `${protocol}//${host}${pathname.replace(/\/+$/, "")}`,
    headers: Effect.map(valuesOf(headers), (values) => ({ ...authorization, ...client, ...lowerCased(values) }))
  })
}

/**
 * Adds the access key to the request headers, normally as a bearer token. If a proxy needs `Authorization` for its own
 * credentials, the key goes in a separate header. A pinned TLS connection has no proxy, so the header is overwritten.
 */
export const withKey = (headers: HeaderValues, key: string, isProxied: boolean) =>
  isProxied && headers["authorization"] !== undefined
    ? { ...headers, [keyHeader]: key }
    : { ...headers, authorization: `Bearer ${key}` }

/** Returns the credential that a node reads from these headers. */
export const keyIn = (headers: HeaderValues): string | undefined =>
  headers[keyHeader] ?? headers["authorization"]?.replace(/^Bearer +/i, "")

/** Basic authentication, as in RFC 7617. Null if the URL has no credentials. */
export const basicAuthorizationOf = ({ password, username }: URL): string | null =>
  username === "" && password === ""
    ? null
    : `Basic ${Buffer.from(`${unescaped(username)}:${unescaped(password)}`).toString("base64")}`

const unescaped = (text: string): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

const valuesOf = (headers: HttpHeaders): Effect.Effect<HeaderValues, HeadersError> =>
  typeof headers === "function"
    ? Effect.tryPromise({
      try: () => new Promise<HeaderValues>((resolve) => resolve(headers())),
      catch: (error) => new HeadersError(error)
    }).pipe(Effect.filterOrFail(isSendable, () => new HeadersError("it returned invalid HTTP headers")))
    : Effect.succeed(headers)

const lowerCased = (values: HeaderValues): HeaderValues =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name.toLowerCase(), value]))

/** Fails if the headers are invalid. The message omits their values, which may be secrets. */
export const checkHeaders = (headers: HttpHeaders | undefined): Effect.Effect<void, InvalidRequest> =>
  Effect.suspend(() => {
    const isValid = headers === undefined || typeof headers === "function" || isSendable(headers)
    const detail = "`headers` must be an object of HTTP header names and values, or a function that returns one."
    return isValid ? Effect.void : Effect.fail(new InvalidRequest({ field: "headers", detail }))
  })

const isSendable = (values: unknown): boolean => {
  if (typeof values !== "object" || values === null) return false
  try {
    const all = [...new Headers(values as Record<string, string>).keys()]
    return all.length === Object.values(values).filter((value) => typeof value === "string").length
  } catch {
    return false
  }
}
