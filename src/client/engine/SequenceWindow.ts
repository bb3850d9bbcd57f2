/**
 * The numbers of a session's requests, counted up. A number is done when the outcome is known or of no interest any
 * more. The node forgets all outcomes before the first number that is not done.
 */
import { BriefMap } from "../../data/BriefMap.ts"

export class Seqs {
  #last = 0
  /** All numbers up to this one are done. */
  #doneThrough = 0
  readonly #done = new BriefMap<number, true>()

  next(): number {
    this.#last += 1
    return this.#last
  }

  done(seq: number): void {
    this.#done.set(seq, true)
    while (this.#done.delete(this.#doneThrough + 1)) this.#doneThrough += 1
  }

  get doneThrough(): number {
    return this.#doneThrough
  }

  /** How many outcomes the node may have to keep at present. */
  get window(): number {
    return this.#last - this.#doneThrough
  }
}
