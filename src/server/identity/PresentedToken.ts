/**
 * An identity token that a caller has presented. The guard verifies the token once and binds it to an account. Each
 * later operation only checks that the token and its account mapping are still valid, which needs no cryptography. The
 * port that receives the token creates this object.
 */
import { Effect } from "effect"
import type { Account, Identity } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Overloaded } from "../../api/Problems.ts"
import { wallTime } from "../TimestampFormat.ts"
import type { TokenVerifier, Verification } from "./TokenVerifier.ts"

export class PresentedToken {
  readonly #text: string
  #verification: Verification = { _tag: "Rejected", detail: "this identity token has not been verified" }
  #account: string | null = null

  constructor(text: string) {
    this.#text = text
  }

  /**
   * Verifies the token and binds it to an account. If this node has no account for the identity, the mapping may be
   * new, so `catchUp` runs first.
   */
  verify<E>(
    verifier: TokenVerifier["Service"],
    access: () => AccessTable,
    catchUp: Effect.Effect<void, E>
  ): Effect.Effect<void, E | Overloaded> {
    return Effect.flatMap(verifier.verify(this.#text), (verification) => {
      const mapped = () => verification._tag === "Verified" ? access().accountFor(verification)?.name ?? null : null
      const bind = Effect.sync(() => {
        this.#verification = verification
        this.#account = mapped()
      })
      return verification._tag === "Verified" && mapped() === null ? Effect.andThen(catchUp, bind) : bind
    })
  }

  /** The account that the token was mapped to when it was verified. */
  get account(): string | null {
    return this.#account
  }

  /** The token's issuer and subject. Undefined unless the token's signature is valid. */
  get identity(): Identity | undefined {
    const verification = this.#verification
    if (verification._tag === "Verified") return { issuer: verification.issuer, subject: verification.subject }
    return verification._tag === "Rejected" ? verification.identity : undefined
  }

  /** Why the token is ignored, if it is not from a configured issuer; otherwise null. */
  get ignoredBecause(): string | null {
    return this.#verification._tag === "Foreign" ? this.#verification.detail : null
  }

  /** The token's expiry time in Unix milliseconds; null unless the token is verified. */
  get expiresAt(): number | null {
    return this.#verification._tag === "Verified" ? this.#verification.expiresAt : null
  }

  get isSigningKeyWithdrawn(): boolean {
    return this.#verification._tag === "Verified" && this.#verification.signingKey.isWithdrawn
  }

  /**
   * Returns the token's account, or the reason why the token is not accepted. If the identity has since been mapped to
   * a different account, the token is rejected. A connection cannot switch accounts, because it caches its account's
   * sessions.
   */
  resolve(table: AccessTable, now: number): Account | string {
    const verification = this.#verification
    if (verification._tag !== "Verified") return verification.detail
    const { expiresAt, issuer, signingKey, subject } = verification
    if (expiresAt <= now) return `this identity token expired at ${wallTime(expiresAt)}`
    if (signingKey.isWithdrawn) {
      return `this identity token is signed with a key that the issuer ${issuer} has withdrawn`
    }
    const account = table.accountFor(verification)
    if (account?.name === this.#account) return account
    const identity = `the subject ${JSON.stringify(subject)} of ${issuer}`
    return account === undefined
      ? `${identity} is not mapped to an account: add it to the file for holdfast accounts apply`
      : `the mapping of ${identity} has changed: connect again`
  }
}
