/** The metrics of the issuers whose identity tokens the node accepts. */
import type { IssuerState } from "../identity/TokenVerifier.ts"
import type { Exposition } from "./Exposition.ts"

export const collectIssuers = (out: Exposition, issuers: ReadonlyArray<IssuerState>, ageMillisMax: number): void => {
  for (const { ageMillis, name: issuer } of issuers) {
    out.gauge(
      "issuer_keys_age_seconds",
      "The time since the issuer's signing keys were downloaded; +Inf without keys.",
      ageMillis / 1_000,
      { issuer }
    )
    out.gauge(
      "issuer_keys_max_age_seconds",
      "The age at which the issuer's signing keys become unusable.",
      ageMillisMax / 1_000,
      { issuer }
    )
  }
}
