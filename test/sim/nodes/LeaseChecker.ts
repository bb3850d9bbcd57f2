/**
 * Checks that no client relies on a lease for longer than its share of the TTL, measured from the timestamp of its
 * latest renewal. The client measures from when it sent the renewal, which is earlier. The check uses real time and the
 * rate of the client's clock.
 *
 * A renewal after a grant has ended, for whatever reason, must not extend it, because the response reports the loss. A
 * client must also stop renewing a grant that it has released.
 */
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { ViolationLog } from "./ViolationLog.ts"

export interface HeldGrant {
  readonly client: string
  readonly lock: string
  readonly token: number
  readonly ttlMillis: number
  /** The rate of the client's clock. */
  readonly rate: number
  /** Whether the client is using the lock and relies on it. */
  readonly isHeld: () => boolean
}

/** The client library's share of the TTL (docs/reference/semantics.md). The rest is the margin for clock drift. */
const clientShare = 0.9

/** A client retries a rejected release after this long. */
const releaseRetryMillis = 2_000

/** The tolerance for rounding, because timers have millisecond resolution. */
const roundingMillis = 2

export class LeaseChecker {
  readonly #violations: ViolationLog
  readonly #now: () => number
  readonly #held = new Set<HeldGrant>()
  /** The grants that their holders have released, and when. The release may not be committed yet. */
  readonly #released = new Map<HeldGrant, number>()
  readonly #renewedAt = new Map<string, number>()
  readonly #sessionOfRequest = new Map<string, string>()
  readonly #sessionOf = new Map<number, string>()
  /** The latest renewal before the end of a grant, by token. */
  readonly #lastOf = new Map<number, number | undefined>()

  constructor(violations: ViolationLog, now: () => number) {
    this.#violations = violations
    this.#now = now
  }

  /** Starts tracking a grant. Call the returned function when the client releases it. */
  begin(grant: HeldGrant): () => void {
    this.#held.add(grant)
    return () => {
      this.#held.delete(grant)
      this.#released.set(grant, this.#now())
    }
  }

  /** Called for each committed entry, with its commands, their replies, and the real time of its timestamp. */
  committed(commands: ReadonlyArray<LockCommand>, settled: ReadonlyArray<Settled>, stampedAt: number): void {
    const replies = new Map(settled.map(({ reply, request }) => [request, reply._tag]))
    for (const command of commands) {
      if (command._tag === "Acquire") this.#sessionOfRequest.set(command.request, command.session)
      const isRenewal = command._tag === "OpenSession" || command._tag === "RenewSession"
      if (isRenewal && replies.get(command.request) !== "SessionExpired") {
        this.#renewedAt.set(command.session, stampedAt)
      }
    }
    for (const { reply, request } of settled) {
      const session = this.#sessionOfRequest.get(request)
      if (reply._tag === "Granted" && session !== undefined) this.#sessionOf.set(reply.token, session)
    }
  }

  /** Called after each entry, with a predicate for the grants that are still held. */
  ended(isHeld: (lock: string, token: number) => boolean): void {
    for (const { lock, token } of this.#held) {
      if (!this.#lastOf.has(token) && !isHeld(lock, token)) this.#lastOf.set(token, this.#renewalOf(token))
    }
    for (const [grant, at] of this.#released) {
      const { client, lock, token, ttlMillis } = grant
      const keptMillis = (this.#renewalOf(token) ?? at) - at
      if (!isHeld(lock, token)) this.#released.delete(grant)
      else if (keptMillis > 2 * ttlMillis + releaseRetryMillis) {
        this.#violations.report(`${client} released token ${token}, but renews it ${Math.round(keptMillis)} ms later`)
      }
    }
  }

  #renewalOf(token: number): number | undefined {
    return this.#lastOf.get(token) ?? this.#renewedAt.get(this.#sessionOf.get(token) ?? "")
  }

  check(): void {
    for (const { client, isHeld, rate, token, ttlMillis } of this.#held) {
      const renewedAt = this.#renewalOf(token)
      if (renewedAt === undefined || !isHeld()) continue
      const late = this.#now() - renewedAt - clientShare * ttlMillis / rate
      if (late <= roundingMillis) continue
      this.#violations.report(`${client} relies on token ${token} for ${Math.round(late)} ms past its deadline`)
    }
  }
}
