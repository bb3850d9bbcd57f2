/**
 * The text form of an identity token: a signed JWT, such as a Kubernetes service-account token. It is accepted wherever
 * an access key is. Nothing here verifies a token; only a node can do that.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"

/**
 * The maximum size of an identity token. A token of this size fits in the RPC key preamble and in etcd's Authenticate
 * request. A Kubernetes token has about 1,200 bytes.
 */
export const tokenBytesMax = 4_000

/** The shape of a JWT. Its header is a JSON object in base64url, so the token starts with the encoding of `{"`. */
const shape = /^eyJ[\w-]*\.[\w-]+\.[\w-]+$/

export const isIdentityToken = (text: string): boolean => shape.test(text)

/** The unverified `exp` claim in Unix milliseconds, or null if there is none. A client uses it to schedule rotation. */
export const claimedExpiryOf = (token: string): number | null => {
  const claims = Buffer.from(token.split(".")[1] ?? "", "base64url").toString()
  const exp: unknown = Result.getOrNull(Result.try(() => JSON.parse(claims).exp))
  return typeof exp === "number" ? exp * 1_000 : null
}
