/**
 * The middleware that authenticates the caller of every non-public endpoint. These endpoints can return 401 or 403.
 */
import { HttpApiMiddleware } from "effect/http-api"
import { Forbidden, Unauthenticated, unreadable } from "./Problems.ts"

export class Authentication extends HttpApiMiddleware.Service<Authentication>()("api/Authentication", {
  error: [Unauthenticated, Forbidden, ...unreadable]
}) {}

/** The login cookie. Browsers accept a `__Host-` cookie only from the host itself, over TLS or on localhost. */
export const cookieName = "__Host-holdfast"

/** An alternative header for the access key, for use when a proxy needs the `Authorization` header. */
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
