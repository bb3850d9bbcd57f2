/**
 * What the TypeScript driver needs from an interface. A function is absent if the interface does not offer it. A read
 * returns the lock's holders.
 */
import type { Holder } from "../../../src/promise.ts"

export interface Claim {
  readonly value: string
  readonly mode?: "shared"
  readonly permits?: number
}

export type Work = (token: number) => Promise<void> | void

export type Holders = ReadonlyArray<Pick<Holder, "token" | "value">>

export interface Event {
  readonly event: string
  readonly token?: number
}

type Read = (name: string) => Promise<Holders>

export interface Client {
  readonly hold: (name: string, claim: Claim, work: Work) => Promise<void>
  /** Like `hold`, if the interface has readers and permits. */
  readonly share?: Client["hold"]
  /** Like `hold`, if the interface has elections. */
  readonly lead?: Client["hold"]
  /** Passes the token of the first lock to the work. */
  readonly holdAll?: (names: ReadonlyArray<string>, claim: Claim, work: Work) => Promise<void>
  readonly free?: (name: string, token: number) => Promise<unknown>
  readonly check: (name: string, token: number) => Promise<boolean>
  readonly watch?: (prefix: string) => AsyncGenerator<Event>
  readonly get?: Read
  readonly explain?: Read
  readonly history?: Read
  /** These return the holders of all locks that they find. */
  readonly search?: Read
  readonly list?: Read
}

/** The fields of the JSON replies that the drivers read. Each reply has only some of them. */
export interface Reply {
  readonly session: string
  readonly token: number
  readonly valid: boolean
  readonly holders: Holders
  readonly history: Holders
  readonly locks: ReadonlyArray<{ readonly holders: Holders }>
}

/** For sessions that the drivers do not renew, and for waits. It outlasts a run. */
export const hourMillis = 3_600_000
