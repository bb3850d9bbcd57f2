/**
 * A static text asset, served with gzip compression and an ETag.
 *
 * A URL whose query string is the content hash is immutable, so browsers cache it forever. Any other URL is revalidated
 * on every use. After an upgrade, a page therefore never mixes files from two releases.
 */
import { Effect } from "effect"
import { HttpServerRequest, HttpServerResponse } from "effect/http"
import { createHash } from "node:crypto"
import { gzip } from "node:zlib"

export interface StaticAsset {
  readonly text: string
  readonly type: string
  readonly hash: string
  readonly headers: Readonly<Record<string, string>>
  readonly gzipped: Effect.Effect<Uint8Array>
}

const types: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  svg: "image/svg+xml"
}

/** Creates a static asset. Its text is compressed lazily, on the first request. */
export const make = (kind: string, text: string, headers: StaticAsset["headers"] = {}): StaticAsset => {
  const hash = createHash("sha256").update(JSON.stringify([text, headers])).digest("base64url").slice(0, 12)
  return {
    text,
    type: types[kind] ?? "application/octet-stream",
    hash,
    headers,
    gzipped: Effect.runSync(Effect.cached(compress(text)))
  }
}

/** Creates an HTML page whose Content-Security-Policy permits only the `allowed` directives and forbids framing. */
export const makePage = (html: string, allowed: ReadonlyArray<string>): StaticAsset =>
  make("html", html, {
    "content-security-policy": [
      "default-src 'none'",
      ...allowed,
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'"
    ].join("; "),
    "referrer-policy": "no-referrer"
  })

/** The CSP hash source that permits an inline script or style with exactly this text. */
export const sourceOf = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`

const compress = (text: string) =>
  Effect.callback<Uint8Array>((resume) =>
    gzip(text, { level: 9 }, (error, bytes) => resume(error === null ? Effect.succeed(bytes) : Effect.die(error)))
  )

export const respond = Effect.fnUntraced(function*(file: StaticAsset) {
  const request = yield* HttpServerRequest.HttpServerRequest
  const headers = {
    ...file.headers,
    "cache-control": request.url.endsWith(`?${file.hash}`) ? "public, max-age=31536000, immutable" : "no-cache",
    // A weak ETag, because the plain and compressed forms share it.
    etag: `W/"${file.hash}"`,
    vary: "accept-encoding"
  }
  const contentType = file.type
  if (request.headers["if-none-match"]?.includes(`"${file.hash}"`)) {
    return HttpServerResponse.empty({ status: 304, headers })
  }
  return acceptsGzip(request.headers["accept-encoding"])
    ? HttpServerResponse.uint8Array(yield* file.gzipped, {
      contentType,
      headers: { ...headers, "content-encoding": "gzip" }
    })
    : HttpServerResponse.text(file.text, { contentType, headers })
})

const acceptsGzip = (accepted = ""): boolean => /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(accepted)
