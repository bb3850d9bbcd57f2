/** What the application, the operator and the proxy have done in one random run. All times are from `nowMillis`. */
import type { Latch } from "effect"
import type { RunOptions } from "../../../support/adapters/Adapter.ts"
import { nowMillis } from "../../../support/Now.ts"

/** One call of the client: an acquire, the work under the lock, and the release. */
export interface Job {
  /** `value` is the job's ID, so every holder in the cluster can be attributed to its job. */
  readonly options: RunOptions & { readonly value: string }
  readonly startedAt: number
  /** The sessions in which the client has sent the acquire. */
  readonly sessions: Set<string>
  readonly revocations: Array<Revocation>
  /** If set, the proxy opens this latch just before it delivers the grant, and the application then cancels. */
  readonly cancellation?: Latch.Latch
  grant?: { readonly token: number; readonly at: number }
  /** The result of a reentrant call in the work. `token` is absent if the inner work did not start. */
  inner?: { readonly token?: number; readonly error: string | null }
  /** Set by a fault that needs a release at this moment. */
  mustFinish?: true
  hasNotice?: true
  lossReason?: string
  /** When the application ended the work, or canceled the wait. */
  stoppedAt?: number
  doneAt?: number
  error?: string | null
}

/** A force-release. It is recorded before it is sent. */
export interface Revocation {
  readonly token: number
  readonly withinMs: number
  confirmedAt?: number
}

interface Entry {
  readonly at: number
  /** The ID of a job or session, or null for a fault. */
  readonly subject: string | null
  readonly text: string
}

const printedEntriesMax = 80

export class History {
  readonly jobs = new Map<string, Job>()
  readonly sessionByToken = new Map<number, string>()
  /** The sessions that the operator has ended, with the time of the confirmation, or `Infinity` before it. */
  readonly endedSessions = new Map<string, number>()
  /** When the proxy last responded with a 4xx status of its own, by session. */
  readonly forbiddenAt = new Map<string, number>()
  /** The session in which the client was sent a revocation notice, by token. */
  readonly sessionByNotice = new Map<number, string>()
  counts: Record<string, number> = {}
  /** When the client last sent a plain HTTP request. */
  httpAt = -Infinity
  readonly #entries: Array<Entry> = []

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }

  log(subject: string | null, text: string): void {
    this.#entries.push({ at: nowMillis(), subject, text })
  }

  /** Returns the latest faults and events that concern a job, with their times since its start. */
  timelineOf({ options, sessions, startedAt }: Job): string {
    return this.#entries
      .filter(({ at }) => at > startedAt - 3_000)
      .filter(({ subject }) => subject === null || subject === options.value || sessions.has(subject))
      .slice(-printedEntriesMax)
      .map(({ at, text }) => `${(at - startedAt).toFixed().padStart(7)} ms  ${text}`)
      .join("\n")
  }
}
