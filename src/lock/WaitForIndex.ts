/**
 * The wait-for index: maps a grant to the acquires whose callers keep that grant while waiting. It is derived from the
 * claims, so snapshots omit it.
 */
import type { Claim } from "./Claim.ts"

export class Keeping {
  readonly #byToken = new Map<number, ReadonlyArray<Claim>>()

  /** Call when a claim starts waiting, or when its caller has updated `holding`. */
  add(claim: Claim): void {
    for (const { token } of claim.wish.holding ?? nothing) {
      const others = this.#byToken.get(token) ?? nobody
      if (!others.includes(claim)) this.#byToken.set(token, [...others, claim])
    }
  }

  /** Call when the claim stops waiting. */
  remove(claim: Claim): void {
    for (const { token } of claim.wish.holding ?? nothing) {
      const others = this.#byToken.get(token)?.filter((other) => other !== claim) ?? nobody
      if (others.length === 0) this.#byToken.delete(token)
      else this.#byToken.set(token, others)
    }
  }

  /** The waiting acquires whose callers keep this grant, in creation order. */
  of({ lock, token }: Claim): ReadonlyArray<Claim> {
    const waiting = this.#byToken.get(token!)
    if (waiting === undefined) return nobody
    const keeps = (claim: Claim) => claim.wish.holding!.some((kept) => kept.token === token && kept.name === lock.name)
    return waiting.filter(keeps).toSorted((left, right) => left.order - right.order)
  }
}

const nothing: NonNullable<Claim["wish"]["holding"]> = []
const nobody: ReadonlyArray<Claim> = []
