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
  /** In Unix milliseconds. The guard checks it for every operation, because a connection can outlast its token. */
  readonly expiresAt: number
  /** `isWithdrawn` becomes true when the issuer no longer publishes the key. */
  readonly signingKey: { readonly isWithdrawn: boolean }
}

export type Verification =
  | Verified
  /** `identity` is present if the signature is valid. */
  | { readonly _tag: "Rejected"; readonly detail: string; readonly identity?: Identity }
  /** The issuer is not configured. Proxies add tokens of their own, so this counts as having no credentials. */
  | { readonly _tag: "Foreign"; readonly detail: string }

export interface TokenVerifier {
  /** The names of the configured issuers. */
  readonly issuers: ReadonlyArray<string>
  /** Fails if the node cannot decide, because it lacks the issuer's current keys. */
  readonly verify: (token: string) => Effect.Effect<Verification, Overloaded>
}

const noIssuers = Effect.succeed<Verification>({
  _tag: "Foreign",
  detail: "this node accepts no identity tokens: start it with --oidc-issuers, or use an access key"
})

/** The default trusts no issuer. `JwtVerifier.layer` provides the real one. */
export const TokenVerifier = Context.Reference<TokenVerifier>("server/identity/TokenVerifier", {
  defaultValue: () => ({ issuers: [], verify: () => noIssuers })
})
