/**
 * Why no node answers at a URL: what is there instead, and what to do about it. The text follows the URL.
 */
import { HttpClientError } from "effect/http"
import { codeOf, CredentialsError, describeConnectError } from "../ClientErrors.ts"
import { NoHeaders } from "./HttpNode.ts"

/** Why the node and the client could not prove themselves to each other, or null. Then nothing was sent. */
export const describeCredentialsError = (error: unknown): string | null => {
  const cause = HttpClientError.isHttpClientError(error) ? error.cause : null
  const why = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause
  return why instanceof CredentialsError ? why.message : null
}

export const describeHttpError = (error: unknown): string => {
  if (!HttpClientError.isHttpClientError(error)) return noNode
  const { cause, response } = error
  if (cause instanceof NoHeaders) return cause.why
  if (response !== undefined) return whyRefused(response.status)
  const why = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause
  if (why instanceof CredentialsError) return why.message
  const code = codeOf(why)
  if (code === "UND_ERR_SOCKET") return "ended the connection"
  if (why instanceof Error && why.name === "HTTPParserError") {
    return "speaks no HTTP: the HTTP port is another, 8081 unless it is set"
  }
  if (/^ERR_SSL_.*ALERT/.test(code)) return `refuses the TLS of this client (${code})`
  if (code.startsWith("ERR_SSL_")) return `speaks no TLS (${code}): its URL may have to begin with http://`
  if (/CERT|SIGNATURE/.test(code)) return `${untrustedCertificate}: ${code}`
  if (why instanceof Error && why.message === "bad port") return "fetch refuses this port, as browsers do"
  return describeConnectError(why)
}

/** As of a node that has a cluster key, and shows it to a client that has no access key. */
export const untrustedCertificate = "its certificate is not trusted"

const noNode = "is no node of this release"

const whyRefused = (status: number): string => {
  if (status < 300) return noNode
  if (status === 401 || status === 403) {
    return `answers ${status}: give the credentials that it wants in the URL or in \`headers\``
  }
  if (status === 404) return "answers 404: the path of the URL may be wrong"
  return status >= 500 ? `answers ${status}: no node may be there behind a proxy` : `answers ${status}`
}
