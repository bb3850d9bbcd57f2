/**
 * An identity token that a caller has presented. A port creates it, and the guard verifies it once and binds it to an
 * account. Every operation then checks that the token and its mapping are still valid, which needs no cryptography.
 */
import { Effect } from "effect"
import type { Account, Identity } from "../../access/AccessState.ts"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { Overloaded } from "../../api/Problems.ts"
import { wallTime } from "../WallTime.ts"
import type { TokenVerifier, Verification } from "./TokenVerifier.ts"

export class PresentedToken {
  readonly #text: string
  #verification: Verification = { _tag: "Rejected", detail: "this identity token has not been verified" }
  #account: string | null = null

  constructor(text: string) {
    this.#text = text
  }

  /** If this node has no mapping for the identity, it runs `catchUp` first, because the mapping may be new. */
  verify<E>(
    verifier: TokenVerifier,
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

  /** Present if the signature is valid. */
  get identity(): Identity | undefined {
    const verification = this.#verification
    if (verification._tag === "Verified") return { issuer: verification.issuer, subject: verification.subject }
    return verification._tag === "Rejected" ? verification.identity : undefined
  }

  /** If the token is not from a configured issuer, the message that says so. */
  get ignoredBecause(): string | null {
    return this.#verification._tag === "Foreign" ? this.#verification.detail : null
  }

  /** In Unix milliseconds; null unless the token is verified. */
  get expiresAt(): number | null {
    return this.#verification._tag === "Verified" ? this.#verification.expiresAt : null
  }

  get isSigningKeyWithdrawn(): boolean {
    return this.#verification._tag === "Verified" && this.#verification.signingKey.isWithdrawn
  }

  /**
   * The token's account, or the reason why it has none. A connection never moves to another account, because it caches
   * the sessions of its account.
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
