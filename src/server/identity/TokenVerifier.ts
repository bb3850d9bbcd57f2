/**
 * The service that verifies identity tokens. Verification needs a clock and the issuer's keys, so it runs on the node
 * that receives a request. The replicated state holds only the mapping from identities to accounts.
 */
import { Context, Effect } from "effect"
import type { Identity } from "../../access/AccessState.ts"
import type { Overloaded } from "../../api/Problems.ts"

/** A token with a valid signature, issuer and audience. `issuer` is the name in the node's settings. */
export interface Verified extends Identity {
  readonly _tag: "Verified"
  /**
   * The token's expiry time in Unix milliseconds. A connection can outlast its token, so the guard checks the expiry
   * for every operation.
   */
  readonly expiresAt: number
  /** `isWithdrawn` becomes true when the issuer no longer publishes the key. */
  readonly signingKey: { readonly isWithdrawn: boolean }
}

export type Verification =
  | Verified
  /** The token was rejected. `identity` is present if the token's signature is valid. */
  | { readonly _tag: "Rejected"; readonly detail: string; readonly identity?: Identity }
  /**
   * The token's issuer is not configured. The caller is treated as having no credentials, because a proxy may have
   * added the token.
   */
  | { readonly _tag: "Foreign"; readonly detail: string }

/** The current state of a configured issuer's signing keys. */
export interface IssuerState {
  readonly name: string
  /** The time since the keys were downloaded; infinite without keys. */
  readonly ageMillis: number
  /** Whether the node has keys that are younger than their maximum age. */
  readonly isFresh: boolean
}

export class TokenVerifier extends Context.Service<TokenVerifier, {
  readonly issuers: ReadonlyArray<IssuerState>
  /**
   * Verifies an identity token. Fails if the node cannot verify the token because it lacks the issuer's current keys.
   */
  readonly verify: (token: string) => Effect.Effect<Verification, Overloaded>
}>()("server/identity/TokenVerifier") {}

const detail = "this node accepts no identity tokens: start it with --oidc-issuers, or use an access key"

export const noIssuers = TokenVerifier.of({ issuers: [], verify: () => Effect.succeed({ _tag: "Foreign", detail }) })
