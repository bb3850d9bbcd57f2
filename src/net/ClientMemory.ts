/**
 * A memory budget for clients that closes connections when it is exceeded. Requests retain and release their bytes,
 * whereas the buffers of a connection are measured.
 *
 * Buffers may always use a share of the budget, so that many waiters cannot cause the closing of a connection with one
 * large message. When requests have used the rest, the budget is full, and the ports reject new work.
 */
import { Context } from "effect"
import type { Socket } from "node:net"
import { Budget } from "../limiters/Budget.ts"

const bufferShareMin = 0.25

/** Eviction frees a margin, so that the next write does not start another scan. */
const shareAfterEviction = 0.9

export interface Buffers {
  /** Zero after the connection has closed. */
  readonly bytes: number
  /** Closes the connection. */
  readonly evict: () => void
}

/** An old buffer indicates a stalled client, except on the Redis port, where connections hold long-lived state. */
type EvictionOrder = "oldest" | "largest"

export class ClientMemory extends Budget {
  rejections = 0
  evictions = 0
  readonly #order: EvictionOrder
  #bufferedBytes = 0
  /** The last known size of each buffer that is not empty, oldest first. */
  readonly #buffers = new Map<Buffers, number>()

  constructor(max: number, order: EvictionOrder = "oldest") {
    super(max)
    this.#order = order
  }

  /** Includes the buffers, whereas `used` counts only the requests. */
  get totalBytes(): number {
    this.#measureAll()
    return this.used + this.#bufferedBytes
  }

  /** Whether buffers use more than half of the budget. */
  get isScarce(): boolean {
    return this.#bufferedBytes > this.max / 2
  }

  /** The fraction that requests have used of the memory that buffers cannot claim. */
  get saturation(): number {
    return this.used / (this.max * (1 - bufferShareMin))
  }

  get isFull(): boolean {
    return this.saturation >= 1
  }

  override retain(bytes: number): void {
    super.retain(bytes)
    this.#evict()
  }

  /** Measures a connection's buffers. Call this whenever they may have grown, and after the connection has closed. */
  update(buffers: Buffers): void {
    this.#measure(buffers)
    this.#evict()
  }

  #measure(buffers: Buffers): void {
    const { bytes } = buffers
    this.#bufferedBytes += bytes - (this.#buffers.get(buffers) ?? 0)
    if (bytes === 0) this.#buffers.delete(buffers)
    else this.#buffers.set(buffers, bytes)
  }

  /** No event reports that a client has read part of its output. */
  #measureAll(): void {
    for (const buffers of this.#buffers.keys()) this.#measure(buffers)
  }

  #evict(): void {
    const allowedBytes = Math.max(this.available, this.max * bufferShareMin)
    if (this.#bufferedBytes <= allowedBytes) return
    this.#measureAll()
    const candidates = this.#order === "oldest" ? this.#buffers : [...this.#buffers].toSorted(([, a], [, b]) => b - a)
    for (const [buffers] of candidates) {
      if (this.#bufferedBytes <= allowedBytes * shareAfterEviction) return
      this.evictions += 1
      buffers.evict()
      this.#measure(buffers)
    }
  }
}

/** The budget of the HTTP and RPC ports. Null if the node has no memory limit. */
export class CurrentClientMemory
  extends Context.Service<CurrentClientMemory, ClientMemory | null>()("net/ClientMemory")
{}

/** Enough for one stream at its limit of waits, or of unread output. */
const maxBytesMin = 144 * 1024 * 1024

/** HTTP and RPC clients may use as much memory as the lock state. A limit of 0 means unlimited. */
export const clientMemoryFor = (lockStateBytes: number): ClientMemory | null =>
  lockStateBytes === 0 ? null : new ClientMemory(Math.max(maxBytesMin, lockStateBytes))

/** Smaller buffers are part of a connection's fixed cost, which the connection limit bounds. */
export const smallBufferBytes = 16 * 1024

/** Input buffers grow by doubling, and output exists both as text and as bytes. */
const bufferOverhead = 2

/** The buffers of an HTTP or RPC connection. The socket must already have its reader. */
export class ConnectionBuffers implements Buffers {
  readonly #bodies: Budget
  readonly #memory: ClientMemory
  readonly #net: Socket
  readonly #unreadBytes: () => number
  #inputBytes = 0
  #wasLarge = false

  constructor(memory: ClientMemory, net: Socket, unreadBytes: () => number) {
    this.#bodies = new Budget(Infinity, memory)
    this.#memory = memory
    this.#net = net
    this.#unreadBytes = unreadBytes
    net.on("data", (bytes) => {
      this.#inputBytes += bytes.length
      this.changed()
    })
    net.on("close", () => {
      this.#bodies.release()
      this.changed()
    })
  }

  get bytes(): number {
    const bytes = this.#net.destroyed ? 0 : this.#inputBytes + this.#unreadBytes()
    return bytes > smallBufferBytes ? bytes * bufferOverhead : 0
  }

  /** Called when a message is complete. Returns the bytes received since the previous message. */
  consumed(): number {
    const bytes = this.#inputBytes
    this.#inputBytes = 0
    this.changed()
    return bytes
  }

  /** Counts a request's body until `release`, or until the connection closes. */
  retain(bytes: number): void {
    if (!this.#net.destroyed) this.#bodies.retain(bytes)
  }

  release(bytes: number): void {
    this.#bodies.release(bytes)
  }

  /** Called after a write. */
  changed(): void {
    const isLarge = this.bytes > 0
    if (isLarge || this.#wasLarge) this.#memory.update(this)
    this.#wasLarge = isLarge
  }

  evict(): void {
    this.#net.destroy()
  }
}
