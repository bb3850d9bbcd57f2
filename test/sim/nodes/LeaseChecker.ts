/**
 * No client relies on its lease for longer than its part of the TTL, counted from the stamp of its latest renewal.
 * The client counts from when it sent the renewal, which is earlier. Judged in real time and by the rate of the
 * client's clock.
 *
 * A renewal after the end of a grant prolongs no belief in it, whatever has ended it: its answer tells the client. And
 * no client goes on renewing a grant that it has given back.
 */
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { NodeRules } from "./NodeRules.ts"

export interface Belief {
  readonly client: string
  readonly lock: string
  readonly token: number
  readonly ttlMillis: number
  /** The rate of the client's clock. */
  readonly rate: number
  /** Whether the client relies on the lock, and has it in use. */
  readonly isHeld: () => boolean
}

/** What the client library promises (docs/semantics.md): the rest of the TTL is for clocks that differ. */
const ownPart = 0.9

/** A client whose release is refused asks again after so long. */
const givingBackMillis = 2_000

/** Timers count whole milliseconds. */
const roundingMillis = 2

export class Beliefs {
  readonly #rules: NodeRules
  readonly #now: () => number
  readonly #present = new Set<Belief>()
  /** The grants that their holders have given back, and when. The cluster may not know it yet. */
  readonly #givenBack = new Map<Belief, number>()
  readonly #renewedAt = new Map<string, number>()
  readonly #askedBy = new Map<string, string>()
  readonly #sessionOf = new Map<number, string>()
  /** The latest renewal before the end of a grant, by token. */
  readonly #lastOf = new Map<number, number | undefined>()

  constructor(rules: NodeRules, now: () => number) {
    this.#rules = rules
    this.#now = now
  }

  /** The returned function is called when the client gives the lock back. */
  begin(belief: Belief): () => void {
    this.#present.add(belief)
    return () => {
      this.#present.delete(belief)
      this.#givenBack.set(belief, this.#now())
    }
  }

  /** Called when an entry is committed: its commands, their replies, and the time of its stamp. */
  committed(commands: ReadonlyArray<LockCommand>, settled: ReadonlyArray<Settled>, stampedAt: number): void {
    const replies = new Map(settled.map(({ reply, request }) => [request, reply._tag]))
    for (const command of commands) {
      if (command._tag === "Acquire") this.#askedBy.set(command.request, command.session)
      const isRenewal = command._tag === "OpenSession" || command._tag === "RenewSession"
      if (isRenewal && replies.get(command.request) !== "SessionExpired") {
        this.#renewedAt.set(command.session, stampedAt)
      }
    }
    for (const { reply, request } of settled) {
      const session = this.#askedBy.get(request)
      if (reply._tag === "Granted" && session !== undefined) this.#sessionOf.set(reply.token, session)
    }
  }

  /** Called after each entry, with what holds a lock now. */
  ended(isHeld: (lock: string, token: number) => boolean): void {
    for (const { lock, token } of this.#present) {
      if (!this.#lastOf.has(token) && !isHeld(lock, token)) this.#lastOf.set(token, this.#renewalOf(token))
    }
    for (const [belief, at] of this.#givenBack) {
      const { client, lock, token, ttlMillis } = belief
      const keptMillis = (this.#renewalOf(token) ?? at) - at
      if (!isHeld(lock, token)) this.#givenBack.delete(belief)
      else if (keptMillis > 2 * ttlMillis + givingBackMillis) {
        this.#rules.breaks(`${client} has given back token ${token}, and renews it ${Math.round(keptMillis)} ms later`)
      }
    }
  }

  #renewalOf(token: number): number | undefined {
    return this.#lastOf.get(token) ?? this.#renewedAt.get(this.#sessionOf.get(token) ?? "")
  }

  look(): void {
    for (const { client, isHeld, rate, token, ttlMillis } of this.#present) {
      const renewedAt = this.#renewalOf(token)
      if (renewedAt === undefined || !isHeld()) continue
      const late = this.#now() - renewedAt - ownPart * ttlMillis / rate
      if (late <= roundingMillis) continue
      this.#rules.breaks(`${client} believes in token ${token} for ${Math.round(late)} ms longer than it may`)
    }
  }
}
