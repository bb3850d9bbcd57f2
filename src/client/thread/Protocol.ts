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
  /** The bytes before the length of the key, and the preamble that follows the key (see `Wire`). */
  readonly keyMagic: Uint8Array
  readonly preamble: Uint8Array
}

export interface HttpTarget extends AnyTarget {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly proxy?: ForwardProxy
  /** The source text of the client's global `fetch`, if the target is valid only while that has no wrapper. */
  readonly fetchSource?: string
}

export interface ForwardProxy extends HostAndPort {
  readonly isTls: boolean
  /** Whether the proxy is used with `CONNECT`. Otherwise it forwards each request. */
  readonly isTunnel: boolean
  readonly headers: Readonly<Record<string, string>>
}

/** How the client reaches the cluster. */
export interface Route {
  /** In order of preference. */
  readonly targets: ReadonlyArray<Target>
  /** The CAs that the client's thread trusts by default, if a target needs them. Each thread has its own. */
  readonly trustStore?: ReadonlyArray<string> | undefined
}

export interface Lease {
  /** Also the ID of the renewal in `group`. */
  readonly id: number
  readonly memory: SharedArrayBuffer
  readonly session: string
  /** A renewal, as one group of an RPC batch. */
  readonly group: Uint8Array
  /** The time after a renewal at which the next is due. */
  readonly renewMillis: number
  /** The longest interval between two heartbeats of a running event loop. */
  readonly heartbeatMillis: number
}

export type ClientMessage = { readonly route: Route | null } | { readonly lease: Lease }

/** A node's undecoded response, or the reason why there is none. Over RPC, one batch can have several. */
export type Reply =
  | { readonly frame: Uint8Array }
  | { readonly status: number; readonly body: string }
  | { readonly error: Error; readonly code: unknown }

/** A result of one attempt to renew a batch of sessions. */
export interface Report {
  /** The IDs of the leases, in the order of the request. */
  readonly leases: ReadonlyArray<number>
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
  attemptedAt: 3,
  /** The last heartbeat before which the event loop was mostly idle. */
  idleAt: 4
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

/** The results in a node's successful response to `count` renewals. Empty for any other response. */
export const resultsIn = (
  { body, status }: Extract<Reply, { readonly status: number }>,
  count: number
): ReadonlyArray<Readonly<Record<string, unknown>> | null> => {
  try {
    const parsed = JSON.parse(body)
    const results = count === 1 ? [parsed] : parsed.results
    return status === 200 && Array.isArray(results) && results.length === count ? results : []
  } catch {
    return []
  }
}
