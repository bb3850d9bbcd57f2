/**
 * Detects duplicates among the forwarded commands that this leader has appended in its term. Duplicates occur when a
 * follower gets no response and retries a request that has already been executed.
 *
 * Each process numbers its requests, so one bit per request in a sliding window is enough. A request older than the
 * window counts as a duplicate. The follower then learns the outcome from its own log, or reports it as unknown.
 */
export class RequestDedup {
  readonly #windows = new Map<string, Window>()

  /** Records a request ID. Returns false if the request is a duplicate. */
  add(request: string): boolean {
    const end = request.lastIndexOf("/")
    const sequence = Number(request.slice(end + 1))
    if (end < 0 || !Number.isSafeInteger(sequence) || sequence < 0) return true
    return this.#windowOf(request.slice(0, end)).add(sequence)
  }

  /** Forgets all requests when the term ends. Later duplicates are rejected because they carry an earlier term. */
  clear(): void {
    this.#windows.clear()
  }

  #windowOf(sender: string): Window {
    const found = this.#windows.get(sender)
    if (found) return found
    const [oldest] = this.#windows.keys()
    if (this.#windows.size >= windowsMax && oldest !== undefined) this.#windows.delete(oldest)
    const window = new Window()
    this.#windows.set(sender, window)
    return window
  }
}

/**
 * The maximum number of sending processes tracked, at 128 KiB each. Each node and each restart counts as one process,
 * and a single term has fewer than this.
 */
const windowsMax = 64

/** The number of request IDs tracked per sender: enough for 100,000 requests per second for ten seconds. */
const windowSize = 1 << 20

class Window {
  readonly #bits = new Uint32Array(windowSize / 32)
  #highest = -1

  /** Records a sequence number. Returns false if the number was already recorded or is older than the window. */
  add(sequence: number): boolean {
    if (sequence <= this.#highest - windowSize) return false
    if (sequence > this.#highest) this.#slideTo(sequence)
    const [word, bit] = [(sequence % windowSize) >>> 5, 1 << (sequence & 31)]
    const isNew = (this.#bits[word]! & bit) === 0
    this.#bits[word]! |= bit
    return isNew
  }

  /** Clears the bits of the numbers that enter the window. */
  #slideTo(sequence: number): void {
    if (sequence - this.#highest >= windowSize) {
      this.#bits.fill(0)
    } else {
      for (let next = this.#highest + 1; next <= sequence; next++) {
        this.#bits[(next % windowSize) >>> 5]! &= ~(1 << (next & 31))
      }
    }
    this.#highest = sequence
  }
}
