/**
 * Describes why an HTTP request did not reach a node, and how to fix it. Each message is printed after the node's URL.
 */
import { HttpClientError } from "effect/http"
import { NodeTooOld, Overloaded } from "../../api/Problems.ts"
import { runsUnsupportedRelease } from "../../api/SupportedReleases.ts"
import { isWorkerd } from "../../net/Runtime.ts"
import { codeOf, CredentialsError, describeConnectError } from "../ClientErrors.ts"
import { HeadersError } from "./NodeUrl.ts"

/** Returns the message if the request failed with a `CredentialsError` before being sent. Otherwise returns null. */
export const describeCredentialsError = (error: unknown): string | null => {
  const cause = HttpClientError.isHttpClientError(error) ? error.cause : null
  const why = unwrapped(cause)
  return why instanceof CredentialsError ? why.message : null
}

export const describeHttpError = (error: unknown): string => {
  if (error instanceof Overloaded) return error.detail
  if (error instanceof NodeTooOld) return runsUnsupportedRelease
  if (!HttpClientError.isHttpClientError(error)) return notANode
  const { cause, response } = error
  return response === undefined ? describeSocketError(unwrapped(cause)) : describeStatus(response.status)
}

/** Whether a failed request had an open socket, so that its address is reachable. */
export const hadSocket = (error: unknown): boolean =>
  HttpClientError.isHttpClientError(error) && (error.response !== undefined || isReset(unwrapped(error.cause)))

export const isReset = (cause: unknown): boolean => ["UND_ERR_SOCKET", "ECONNRESET", "EPIPE"].includes(codeOf(cause))

const unwrapped = (cause: unknown): unknown => cause instanceof Error && cause.cause !== undefined ? cause.cause : cause

export const describeSocketError = (why: unknown): string => {
  if (why instanceof HeadersError) return why.why
  if (why instanceof CredentialsError) return why.message
  const code = codeOf(why)
  if (isReset(why)) return "ended the connection"
  if (code.startsWith("HPE_") || (why instanceof Error && why.name === "HTTPParserError")) return notHttp
  if (/^ERR_SSL_.*ALERT/.test(code)) return `rejected the TLS handshake (${code})`
  if (/^(ERR_SSL_|EPROTO$)/.test(code)) return `does not support TLS (${code}): try a URL that starts with http://`
  if (/CERT|SIGNATURE/.test(code)) return `${untrustedCertificate}: ${code}`
  if (why instanceof Error && why.message === "bad port") return "fetch blocks this port, as browsers do"
  // The `fetch` of workerd does not report why it failed.
  return isWorkerd ? "unreachable, or its certificate is not in workerd's trust store" : describeConnectError(why)
}

/** Reported when a client without an access key connects to a node that has a cluster key. */
export const untrustedCertificate = "its certificate is not trusted"

/** workerd can verify a server only with its own trust store, and only for `fetch`. */
export const unverifiableInWorkerd = "cannot be verified in workerd, which supports neither the cluster's " +
  "certificate nor a custom CA: use the https:// URL of a proxy with a public certificate, and `ca: \"default\"`"

const notHttp = "is not an HTTP port; the default HTTP port is 8081"
const notANode = "is not a Holdfast node of this release"

export const describeStatus = (status: number): string => {
  if (status < 300) return notANode
  if (status === 401 || status === 403) {
    return `returned ${status}: put the credentials that it requires in the URL or in \`headers\``
  }
  if (status === 404) return "returned 404: check the path of the URL"
  // The RPC port responds to HTTP with this status.
  if (status === 505) return notHttp
  return status >= 500 ? `returned ${status}: a proxy may be unable to reach a node` : `returned ${status}`
}
