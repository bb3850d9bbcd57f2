/**
 * One connection, as the pending calls see it. Its windows limit the requests in flight, so that a renewal never queues
 * behind a backlog, and a switch repeats few requests. Waits have no window, because a node does not acknowledge them.
 */

/** What the windows need to know about a call. */
interface Call {
  readonly isBlocking: boolean
  readonly kind?: "acquire" | "open" | "renewal" | "free" | "ping" | undefined
  readonly sentAt: number
}

const httpSockets = 64
const streamRequestsMax = 4_096

/** Each repeated `OpenSession` may open a surplus session. */
const streamOpensMax = 128

/** A resend keeps a wait's position in the queue. Only the streaming API guarantees that a wait may last an hour. */
const waitResendMillis = 1_800_000
const shortWaitResendMillis = 120_000

interface Window {
  free: number
  readonly queued: Set<Call>
}

const makeWindow = (free: number): Window => ({ free, queued: new Set() })

export class Channel {
  /** Whether each request has its own socket. */
  readonly isPooled: boolean
  /** Whether this is a streaming or RPC connection of a built-in transport, which sends each attempt only once. */
  readonly isStream: boolean
  readonly waitResendMillis: number
  /** Whether an operation has failed repeatedly since the driver's last tick. */
  isFailing = false
  /** Whether the node reports that the client's account has a session limit. */
  hasSessionLimit = false
  readonly #renewals: Window
  readonly #opens: Window
  readonly #requests: Window

  constructor(isPooled: boolean, isStreamingApi = false, isBuiltIn = false) {
    this.isPooled = isPooled
    this.isStream = isBuiltIn && !isPooled
    this.waitResendMillis = isStreamingApi ? waitResendMillis : shortWaitResendMillis
    this.#renewals = makeWindow(isPooled ? httpSockets : streamRequestsMax)
    this.#requests = makeWindow(isPooled ? httpSockets : streamRequestsMax)
    this.#opens = isPooled ? this.#requests : makeWindow(streamOpensMax)
  }

  get hasQueued(): boolean {
    return this.#renewals.queued.size + this.#opens.queued.size + this.#requests.queued.size > 0
  }

  /** Takes a place in the call's window. If there is none, queues the call and returns false. */
  admit(call: Call): boolean {
    if (call.isBlocking) return true
    const window = this.#windowOf(call)
    if (window.free === 0) {
      window.queued.add(call)
      return false
    }
    window.free -= 1
    return true
  }

  release(call: Call): void {
    if (!call.isBlocking) this.#windowOf(call).free += 1
  }

  /**
   * Yields the resent calls, then queued calls while their windows have space, and then the new calls. The caller
   * admits each before it takes the next.
   */
  *mergeWithQueued<Admitted extends Call>(ready: ReadonlyArray<Admitted>): Iterable<Admitted> {
    yield* ready.filter(({ sentAt }) => sentAt >= 0)
    for (const window of [this.#renewals, this.#opens, this.#requests]) {
      for (const call of window.queued) {
        if (window.free === 0) break
        window.queued.delete(call)
        yield call as Admitted
      }
    }
    yield* ready.filter(({ sentAt }) => sentAt < 0)
  }

  #windowOf({ kind }: Call): Window {
    return kind === "renewal" ? this.#renewals : kind === "open" ? this.#opens : this.#requests
  }
}
