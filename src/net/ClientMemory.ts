/**
 * The node's memory budget for HTTP, RPC and stream clients: incomplete input, unread output and retained requests.
 *
 * When the budget is exceeded, the connections that have been buffering the longest are closed. Buffers may always use
 * a share of the budget, so that many waiters cannot cause the closing of a connection with one large message. If the
 * budget is still full, the ports reject new work.
 */
import { Context } from "effect"
import type { Socket } from "node:net"

/** Smaller buffers are part of a connection's fixed cost, which the connection limit bounds. */
export const smallBufferBytes = 16 * 1024

/** Input buffers grow by doubling, and output exists both as text and as bytes. */
const bufferOverhead = 2

const bufferShareMin = 0.25

/** Eviction frees a margin, so that the next write does not start another scan. */
const shareAfterEviction = 0.9

/** Enough for one stream at its limit of waits, or of unread output. */
const maxBytesMin = 144 * 1024 * 1024

/** Clients may use as much memory as the lock state. A limit of 0 means unlimited. */
export const clientMemoryFor = (lockStateBytes: number): ClientMemory | null =>
  lockStateBytes === 0 ? null : new ClientMemory(Math.max(maxBytesMin, lockStateBytes))

export class ClientMemory {
  readonly maxBytes: number
  rejections = 0
  evictions = 0
  #retainedBytes = 0
  #bufferedBytes = 0
  /** The last known size of each large buffer, oldest first. */
  readonly #buffers = new Map<ConnectionBuffers, number>()

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  get usedBytes(): number {
    this.#measureBuffers()
    return this.#retainedBytes + this.#bufferedBytes
  }

  /** The fraction that requests have used of the memory that buffers cannot claim. */
  get saturation(): number {
    return this.#retainedBytes / (this.maxBytes * (1 - bufferShareMin))
  }

  get isFull(): boolean {
    return this.saturation >= 1
  }

  retain(bytes: number): void {
    this.#retainedBytes += bytes
    this.#evict()
  }

  release(bytes: number): void {
    this.#retainedBytes -= bytes
  }

  /** Records the current size of a connection's buffers. */
  update(buffers: ConnectionBuffers): void {
    this.#measure(buffers)
    this.#evict()
  }

  #measure(buffers: ConnectionBuffers): void {
    const { bytes } = buffers
    const counted = bytes > smallBufferBytes ? bytes * bufferOverhead : 0
    this.#bufferedBytes += counted - (this.#buffers.get(buffers) ?? 0)
    if (counted === 0) this.#buffers.delete(buffers)
    else this.#buffers.set(buffers, counted)
  }

  /** No event reports that a client has read part of its output. */
  #measureBuffers(): void {
    for (const buffers of this.#buffers.keys()) this.#measure(buffers)
  }

  #evict(): void {
    const allowedBytes = Math.max(this.maxBytes - this.#retainedBytes, this.maxBytes * bufferShareMin)
    if (this.#bufferedBytes <= allowedBytes) return
    this.#measureBuffers()
    for (const buffers of this.#buffers.keys()) {
      if (this.#bufferedBytes <= allowedBytes * shareAfterEviction) return
      this.evictions += 1
      buffers.destroy()
      this.#measure(buffers)
    }
  }
}

/** Null if the node has no memory limit. */
export class CurrentClientMemory
  extends Context.Service<CurrentClientMemory, ClientMemory | null>()("net/ClientMemory")
{}

/** Reports the buffers of one connection to the budget. The socket must already have its reader. */
export class ConnectionBuffers {
  readonly #memory: ClientMemory
  readonly #net: Socket
  readonly #unreadBytes: () => number
  #inputBytes = 0
  #retainedBytes = 0
  #wasLarge = false

  constructor(memory: ClientMemory, net: Socket, unreadBytes = () => net.writableLength) {
    this.#memory = memory
    this.#net = net
    this.#unreadBytes = unreadBytes
    net.on("data", (bytes) => {
      this.#inputBytes += bytes.length
      this.changed()
    })
    net.on("close", () => {
      this.release(this.#retainedBytes)
      this.changed()
    })
  }

  get bytes(): number {
    return this.#net.destroyed ? 0 : this.#inputBytes + this.#unreadBytes()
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
    if (this.#net.destroyed) return
    this.#retainedBytes += bytes
    this.#memory.retain(bytes)
  }

  release(bytes: number): void {
    const released = Math.min(bytes, this.#retainedBytes)
    this.#retainedBytes -= released
    this.#memory.release(released)
  }

  /** Called after a write. */
  changed(): void {
    const isLarge = this.bytes > smallBufferBytes
    if (isLarge || this.#wasLarge) this.#memory.update(this)
    this.#wasLarge = isLarge
  }

  destroy(): void {
    this.#net.destroy()
  }
}
