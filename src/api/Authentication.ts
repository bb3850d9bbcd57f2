/**
 * The middleware that identifies the caller of every non-public endpoint. Each such endpoint can deny a request.
 */
import { HttpApiMiddleware } from "effect/http-api"
import { unreadable } from "./Problems.ts"
import { Forbidden, Unauthenticated } from "./VersionedProblems.ts"

export class Authentication extends HttpApiMiddleware.Service<Authentication>()("api/Authentication", {
  error: [Unauthenticated, Forbidden, ...unreadable]
}) {}

/** Browsers accept a cookie with this prefix only from the host itself, over TLS or on localhost. */
export const cookieName = "__Host-holdfast"

/** An alternative header for the key, for when a proxy consumes `Authorization`. */
export const keyHeader = "holdfast-key"

/** The OpenAPI security schemes. */
export const securitySchemes = {
  key: { type: "http", scheme: "bearer", description: "An access key, as printed by `holdfast key new`." },
  login: {
    type: "apiKey",
    in: "cookie",
    name: cookieName,
    description: "A browser's login cookie, from `POST /access/login`."
  }
}
