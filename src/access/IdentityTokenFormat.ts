/**
 * The text form of an identity token: a signed JWT, such as a Kubernetes service-account token. It is accepted wherever
 * an access key is. Nothing here verifies a token; only a node can do that.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"

/**
 * The maximum size of an identity token, which every port accepts before authentication. A Kubernetes token has about
 * 1,200 bytes, and a token that lists a user's groups can exceed 10,000.
 */
export const tokenBytesMax = 16_384

/** Whether the text has three parts in base64url, the first of which starts a JSON object (RFC 7515 §7.1). */
export const isIdentityToken = (text: string): boolean => {
  const header = /^([\w-]+)\.[\w-]+\.[\w-]+$/.exec(text)?.[1]
  return header !== undefined && /^[ \t\r\n]*\{/.test(Buffer.from(header, "base64url").toString("latin1"))
}

/** The unverified `exp` claim in Unix milliseconds, or null if there is none. A client uses it to schedule rotation. */
export const claimedExpiryOf = (token: string): number | null => {
  const claims = Buffer.from(token.split(".")[1] ?? "", "base64url").toString()
  const exp: unknown = Result.getOrNull(Result.try(() => JSON.parse(claims).exp))
  return typeof exp === "number" ? exp * 1_000 : null
}
