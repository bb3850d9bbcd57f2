/**
 * Writes to a socket without waiting, and destroys the socket if the remote side leaves too many bytes unread.
 *
 * Node.js counts only the payload of a queued write, but a small write also retains an object and the 8 KiB pool slab
 * that it was cut from. Once a few writes are queued, further bytes are therefore copied into large chunks.
 */
import { Buffer } from "node:buffer"
import type { Socket } from "node:net"

const queuedWritesMax = 64
const chunkBytes = 64 * 1024
const nothing = new Uint8Array(0)

export class BoundedWriter {
  readonly #net: Socket
  readonly #unreadBytesMax: number
  /** The number of writes since the socket's queue was last empty. */
  #queuedWrites = 0
  /** The bytes that the socket has not been given yet. Every chunk but the last is full. */
  #backlog: Array<Buffer> = []
  #backlogBytes = 0

  constructor(net: Socket, unreadBytesMax: number) {
    this.#net = net
    this.#unreadBytesMax = unreadBytesMax
  }

  get unreadBytes(): number {
    return this.#net.writableLength + this.#backlogBytes
  }

  write(bytes: Uint8Array | string): void {
    const net = this.#net
    if (!net.writable) return
    if (net.writableLength === 0) this.#queuedWrites = 0
    if (this.#backlogBytes === 0 && this.#queuedWrites++ < queuedWritesMax) net.write(bytes)
    else this.#append(typeof bytes === "string" ? Buffer.from(bytes) : bytes)
    if (this.unreadBytes > this.#unreadBytesMax) net.destroy()
  }

  /** Gives the backlog to the socket. Call this before ending the socket. */
  flush(): void {
    const [backlog, bytes] = [this.#backlog, this.#backlogBytes]
    this.#backlog = []
    this.#backlogBytes = 0
    if (!this.#net.writable) return
    backlog.forEach((chunk, at) => this.#net.write(chunk.subarray(0, Math.min(chunkBytes, bytes - at * chunkBytes))))
  }

  #append(bytes: Uint8Array): void {
    // The callback runs when all earlier writes have completed.
    if (this.#backlogBytes === 0) this.#net.write(nothing, () => this.flush())
    for (let from = 0; from < bytes.length;) {
      const offset = this.#backlogBytes % chunkBytes
      if (offset === 0) this.#backlog.push(Buffer.allocUnsafeSlow(chunkBytes))
      const part = bytes.subarray(from, from + chunkBytes - offset)
      this.#backlog.at(-1)!.set(part, offset)
      from += part.length
      this.#backlogBytes += part.length
    }
  }
}
