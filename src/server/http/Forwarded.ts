/**
 * Determines how a request reached a proxy in front of the node. The connection does not show this if the proxy runs
 * on the node's machine, as a sidecar does.
 */
type Headers = Readonly<Record<string, string | undefined>>

const proxyHeaders = ["forwarded", "x-forwarded-for", "x-forwarded-proto", "via"]

/**
 * `unknown` if a proxy reports no protocol, and `plain` if any proxy reports one without TLS. `direct` if there is no
 * sign of a proxy.
 */
export const forwardedProtocol = (headers: Headers): "direct" | "tls" | "plain" | "unknown" => {
  if (proxyHeaders.every((name) => headers[name] === undefined)) return "direct"
  const { forwarded = "", "x-forwarded-proto": listed = "" } = headers
  const protocols = [
    ...listed.split(","),
    ...[...forwarded.matchAll(/proto="?(\w+)/gi)].map(([, protocol = ""]) => protocol)
  ].map((protocol) => protocol.trim().toLowerCase()).filter((protocol) => protocol !== "")
  if (protocols.length === 0) return "unknown"
  return protocols.every((protocol) => protocol === "https" || protocol === "wss") ? "tls" : "plain"
}
