/**
 * HTTP to nodes that prove their identity by the pin in an access key. The key is sent with each request.
 */
import { Effect, type Layer } from "effect"
import { HttpClient } from "effect/http"
import { make } from "../../net/ProvenHttp.ts"
import type { Credentials } from "./Credentials.ts"
import { dialVerified, resolveHost } from "./TlsDial.ts"

/** Idle connections end by themselves. */
export const layer = (
  proofs: readonly [Credentials, ...ReadonlyArray<Credentials>]
): Layer.Layer<HttpClient.HttpClient> =>
  HttpClient.layerMergedContext(
    make((to) =>
      Effect.flatMap(resolveHost(to), (found) => Effect.map(dialVerified(found, proofs, "1.2"), ({ tls }) => tls))
    )
  )
