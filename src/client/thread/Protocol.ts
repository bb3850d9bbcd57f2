/**
 * What a client and the renewal thread exchange. Each client has a message port, and each of its sessions a few words
 * of shared memory, which work while the client's event loop is blocked. All times are on the client's lease clock.
 */
import type { MessagePort } from "node:worker_threads"
import type { HostAndPort } from "../../api/Address.ts"
import type { Credentials } from "../transport/Credentials.ts"

/** A client's first message to the thread. The thread serves the client until the port closes. */
export interface Registration {
  readonly port: MessagePort
  /** The number of reports that the thread has posted, so that a read of a handle need not poll the port. */
  readonly reportCount: Int32Array
}

/** One address at which the thread can renew a session. */
export type Target = RpcTarget | HttpTarget

interface AnyTarget extends HostAndPort {
  /** The address in messages. */
  readonly address: string
  /** The ways to verify the server, in order. Empty for a connection without TLS. */
  readonly verifiers: ReadonlyArray<Credentials>
}

export interface RpcTarget extends AnyTarget {
  /** The preambles of the connection, including the key. */
  readonly preamble: Uint8Array
}

export interface HttpTarget extends AnyTarget {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
}

/** How the client reaches the cluster. */
export interface Route {
  /** In order of preference. */
  readonly targets: ReadonlyArray<Target>
  /** The source text of the global `fetch`, if the client uses it. The thread must not bypass a wrapper. */
  readonly fetchSource: string | null
}

export interface Lease {
  readonly id: number
  readonly memory: SharedArrayBuffer
  /** A renewal, as an RPC frame and as the body of an HTTP request. */
  readonly frame: Uint8Array
  readonly json: string
  /** The time after a renewal at which the next is due, and at which the session is lost. */
  readonly renewMillis: number
  readonly lostMillis: number
  /** The longest interval between two heartbeats of a running event loop. */
  readonly heartbeatMillis: number
}

export type ClientMessage = { readonly route: Route | null } | { readonly lease: Lease }

/** A node's undecoded response, or the reason why there is none. */
export type Reply =
  | { readonly frame: Uint8Array }
  | { readonly status: number; readonly body: string }
  | { readonly error: Error; readonly code: unknown }

/** The result of one attempt to renew a session. */
export interface Report {
  readonly lease: number
  readonly address: string
  /** No later than the time at which the request was sent. */
  readonly sentAt: number
  readonly reply: Reply
}

/** The slots of a lease's shared memory. */
export const Slot = {
  /** When the event loop last ran, or `never` once the session is over. */
  heartbeatAt: 0,
  renewedAt: 1,
  /** The thread renews only before this time: `never` without a lock, or else the end of the progress timeout. */
  renewUntil: 2,
  /** When the thread last tried to renew. The thread writes only this slot. */
  attemptedAt: 3
} as const
type Slot = typeof Slot[keyof typeof Slot]

export const never = -1

/** Each grant and each release stores one of these, and a conversion is slow. */
const [bigNever, bigMax] = [BigInt(never), BigInt(Number.MAX_SAFE_INTEGER)]

/** Times in whole milliseconds, rounded down. */
export class SharedTimes {
  readonly memory: SharedArrayBuffer
  readonly #slots: BigInt64Array

  constructor(memory = new SharedArrayBuffer(Object.keys(Slot).length * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory
    this.#slots = new BigInt64Array(memory)
  }

  get(slot: Slot): number {
    return Number(Atomics.load(this.#slots, slot))
  }

  set(slot: Slot, millis: number): void {
    const value = millis === never ? bigNever : millis >= Number.MAX_SAFE_INTEGER ? bigMax : BigInt(Math.floor(millis))
    Atomics.store(this.#slots, slot, value)
  }
}
