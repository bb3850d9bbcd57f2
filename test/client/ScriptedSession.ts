/** One client session with a TTL of 9 s, without a cluster. The test sets the time and the result of each call. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import type { Problem } from "../../src/api/rpc/StreamProtocol.ts"
import { ClientSession, type SessionOptions } from "../../src/client/engine/ClientSession.ts"
import { type Grant, HeldLock } from "../../src/client/engine/HeldLock.ts"
import { LossReports } from "../../src/client/engine/LossReports.ts"
import { Observations } from "../../src/client/engine/Observations.ts"
import type { Call, CallOptions, CallResult } from "../../src/client/engine/PendingCall.ts"
import { WaitGroup } from "../../src/data/WaitGroup.ts"
import { stub } from "../support/Stub.ts"
import { makeLogs } from "../transport/Logs.ts"

class ScriptedCalls {
  now = 0
  isClosed = false
  readonly options = { random: () => 0.5 }
  readonly nodeErrors = new Map<string, null>()
  readonly observations = new Observations()
  readonly reports = new LossReports()
  readonly pending = new Set<Call>()
  readonly resent: Array<Call> = []

  get exactNow(): number {
    return this.now
  }

  submit(options: CallOptions): Call {
    const call = stub<Call>({ ...options, sentAt: this.now, problem: null })
    this.pending.add(call)
    return call
  }

  resend(call: Call): void {
    this.resent.push(call)
  }

  drop(call: Call): void {
    assert.isTrue(this.pending.delete(call))
  }

  resendCallsOf(): void {}

  failCallsOf(session: ClientSession, problem: Problem, cleanup: string): void {
    for (const call of Array.from(this.pending)) {
      if (call.session !== session) continue
      if (!call.isCleanup || cleanup === "fail") this.settle(call, { _tag: "Failed", problem })
      else if (cleanup === "background") call.onRejected?.(problem)
    }
  }

  settle(call: Call, result: object): void {
    if (this.pending.delete(call)) call.settle(result as CallResult)
  }
}

export class ScriptedSession {
  readonly calls = new ScriptedCalls()
  readonly session: ClientSession
  readonly logs = makeLogs()
  readonly cleanup = new WaitGroup()
  /** For each call of `onOver`, whether the session was lingering. */
  readonly overReports: Array<boolean> = []
  readonly timers = new Set<{ leftMillis: number; readonly fire: () => void }>()
  #lastToken = 0

  constructor(options: Partial<SessionOptions> = {}) {
    this.session = new ClientSession({
      calls: stub(this.calls),
      fork: (effect) => this.#fork(effect),
      ttlMillis: 9_000,
      label: "worker",
      endRequests: new WaitGroup(),
      hasSurplus: () => false,
      onReady: () => {},
      onOver: ({ isLingering }) => this.overReports.push(isLingering),
      ...options
    })
  }

  /** The operations of the pending calls. */
  get pending(): Array<string> {
    return Array.from(this.calls.pending, ({ operation }) => operation(0, 0)._tag)
  }

  get lastCall(): Call {
    return [...this.calls.pending].at(-1)!
  }

  get lastOperation(): Readonly<Record<string, unknown>> {
    return { ...this.lastCall.operation(0, this.calls.now) }
  }

  /** Completes the latest pending call. */
  respond(_tag: CallResult["_tag"], fields: object = {}): void {
    this.calls.settle(this.lastCall, { _tag, ...fields })
  }

  grant(fields: Partial<Grant> = {}): HeldLock {
    const [session, token] = [this.session, ++this.#lastToken]
    const grant = { name: "a", owner: "me", token, session, params: {}, holdLostAt: Infinity, claim: null }
    return new HeldLock({ ...grant, ...fields })
  }

  /** Advances the clock and the timers. */
  run(millis: number): void {
    for (let left = millis; left > 0;) {
      const timers = [...this.timers]
      const step = Math.min(left, ...timers.map(({ leftMillis }) => leftMillis))
      left -= step
      this.calls.now += step
      for (const timer of timers) if ((timer.leftMillis -= step) <= 0 && this.timers.delete(timer)) timer.fire()
    }
  }

  /** Advances only the clock, as a system suspend does. */
  suspend(millis: number): void {
    this.calls.now += millis
  }

  #fork(effect: Effect.Effect<void>): () => void {
    const sleep = (duration: Duration.Duration) =>
      Effect.callback<void>((resume) => {
        const timer = { leftMillis: Duration.toMillis(duration), fire: () => resume(Effect.void) }
        this.timers.add(timer)
        return Effect.sync(() => void this.timers.delete(timer))
      })
    const clock = stub<Clock.Clock>({ sleep, currentTimeMillisUnsafe: () => 0 })
    const fiber = Effect.runFork(this.logs.keep(Effect.provideService(effect, Clock.Clock, clock)))
    return () => fiber.interruptUnsafe()
  }
}

/** A session that has opened at time 0 for an acquire, which has the sequence number `seq` and is still pending. */
export const opened = (options: Partial<SessionOptions> = {}) => {
  const client = new ScriptedSession(options)
  const seq = client.session.seqs.next()
  client.respond("SessionOpened", { session: "id" })
  return { client, session: client.session, seq }
}

/** A session with one lock. */
export const holding = (options: Partial<SessionOptions> = {}, grant: Partial<Grant> = {}) => {
  const { client, seq, session } = opened(options)
  if (options.atLeastMillis !== undefined) client.respond("SessionRenewed", { ttlMs: 9_000 })
  session.seqs.done(seq)
  return { client, session, lock: client.grant(grant) }
}
