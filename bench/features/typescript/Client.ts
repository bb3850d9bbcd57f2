/**
 * What the TypeScript driver needs from an interface. A function is absent if the interface does not offer it. A read
 * returns the lock's holders.
 */
import assert from "node:assert"
import type * as Holdfast from "../../../src/promise.ts"

export interface Claim {
  readonly value: string
  readonly mode?: "shared"
  readonly permits?: number
}

export type Work = (token: number) => Promise<void> | void

export type Holders = ReadonlyArray<Pick<Holdfast.Holder, "token" | "value">>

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
  /** If the key is complete, returns the token of the run that completed it. */
  readonly once?: (name: string, key: string, claim: Claim, work: Work) => Promise<number | undefined>
  readonly partitions?: (
    name: string,
    count: number,
    options: Holdfast.PartitionOptions,
    work: Holdfast.PartitionWork
  ) => Promise<void>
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
  readonly type?: string
  readonly session: string
  readonly token: number
  readonly valid: boolean
  readonly completed: boolean
  readonly holders: Holders
  readonly history: Holders
  readonly locks: ReadonlyArray<{ readonly holders: Holders }>
}

/** For sessions that the drivers do not renew, and for waits. It outlasts a run. */
export const hourMillis = 3_600_000

/** The only problem that a driver expects. */
export const isAlreadyDone = ({ type }: Reply): boolean => type === "/problems/already-done"

/** The operations that consist of an acquire and a release, for the interfaces without a library. */
export const cyclesOf = (
  send: (operation: "acquire" | "release", fields: object) => Promise<Reply>
): Pick<Client, "hold" | "share" | "lead" | "once"> => {
  const hold: Client["hold"] = async (name, claim, work) => {
    const { token } = await send("acquire", { name, waitMs: hourMillis, ...claim })
    await work(token)
    await send("release", { name, token })
  }
  const once: Client["once"] = async (name, runKey, claim, work) => {
    const reply = await send("acquire", { name, runKey, waitMs: hourMillis, ...claim })
    if (isAlreadyDone(reply)) return reply.token
    await work(reply.token)
    const { completed } = await send("release", { name, token: reply.token, complete: true })
    return void assert.ok(completed)
  }
  return { hold, share: hold, lead: hold, once }
}
