/**
 * HTTP to nodes that prove their identity by the pin in an access key. The key is sent with each request.
 */
import { Effect, type Layer } from "effect"
import { HttpClient } from "effect/http"
import { make } from "../../net/ProvenHttp.ts"
import type { Proof } from "./Credentials.ts"
import { dialProven, find } from "./TlsDial.ts"

/** Idle connections end by themselves. */
export const layer = (proofs: readonly [Proof, ...ReadonlyArray<Proof>]): Layer.Layer<HttpClient.HttpClient> =>
  HttpClient.layerMergedContext(
    make((to) => Effect.flatMap(find(to), (found) => Effect.map(dialProven(found, proofs, "1.2"), ({ tls }) => tls)))
  )
