/**
 * One connection to a node. Like the packages of 0.6.0, it has no flow control: it sends every request at once and, on
 * a stream, retries after `overloaded`.
 */
import { Effect } from "effect"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import type { LockReply } from "../../../src/lock/LockReply.ts"
import { Flow } from "../../../src/node/admission/Flow.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { isProblem } from "../../../src/server/locks/Propose.ts"
import type { SessionOperation } from "../../../src/server/locks/SessionOperations.ts"
import type { LoadNode } from "./LoadCluster.ts"
import type { CallKind } from "./LoadScenario.ts"

/** The tag of the error. */
export type Failure = string

/** What all clients of a run share. */
export interface Recorder {
  readonly now: () => number
  /** The times at which a node has responded with `overloaded`. */
  readonly rejections: Array<number>
  /** A reply is sent before its CPU time has been spent, so the client waits for the rest. */
  readonly replyMillis: () => number
  /** When a window last had no room for a request. */
  queuedAtMillis: number
  lastId: number
}

const retryMillis = 1_000
const attemptsMax = 5
const exclusive = { _tag: "Acquire", owner: "", mode: "exclusive", permits: 1, lockDelayMs: 0 } as const
const lasting = { ttlMs: 60_000, label: "" }

export class LoadClient {
  readonly flow: Flow
  readonly #node: LoadNode
  readonly #recorder: Recorder

  constructor(node: LoadNode, recorder: Recorder, resends: boolean) {
    this.flow = new Flow({ resends })
    this.#node = node
    this.#recorder = recorder
  }

  /** Takes free locks, and releases them. */
  call(kind: CallKind): Effect.Effect<unknown, Failure> {
    switch (kind) {
      case "plain":
        return this.#withLock(0, Effect.void)
      case "short wait":
        return this.#withLock(50, Effect.void)
      case "nested":
        return this.#withLock(2_000, this.#withLock(2_000, Effect.void))
      case "own session":
        return Effect.flatMap(
          this.open(lasting.ttlMs),
          (session) => Effect.andThen(this.acquire(session, session, 2_000), this.end(session))
        )
    }
  }

  open(ttlMs: number): Effect.Effect<string, Failure> {
    const session = this.#newName()
    return Effect.as(this.#request(session, { _tag: "OpenSession", ttlMs, label: "" }), session)
  }

  acquire(session: string, lock: string, waitMs: number): Effect.Effect<LockReply, Failure> {
    return this.#request(session, { ...exclusive, lock, waitMs })
  }

  renew(session: string): Effect.Effect<LockReply, Failure> {
    return this.#request(session, { _tag: "RenewSession" })
  }

  end(session: string): Effect.Effect<LockReply, Failure> {
    return this.#request(session, { _tag: "EndSession" })
  }

  #withLock(waitMs: number, work: Effect.Effect<unknown, Failure>): Effect.Effect<unknown, Failure> {
    const name = this.#newName()
    const acquire = this.#request(name, { ...exclusive, lock: name, waitMs, implicitSession: lasting })
    return Effect.andThen(acquire, Effect.andThen(work, this.end(name)))
  }

  #newName(): string {
    return String(++this.#recorder.lastId).padStart(43, "0")
  }

  #request(session: string, operation: SessionOperation, attempt = 1): Effect.Effect<LockReply, Failure> {
    const { locks, machine, readMillis } = this.#node
    const caller = { ...noCredentials, flow: this.flow }
    const context = { session: SessionHash.make(session), seqDone: undefined, caller }
    const sent = Effect.callback<LockReply, Failure>((resume) =>
      machine.receive(this, () => {
        machine.charge(readMillis)
        locks.perform(operation, context, (result) => {
          if (result._tag === "Overloaded") this.#recorder.rejections.push(this.#recorder.now())
          resume(
            isProblem(result) ? Effect.fail(result._tag) : Effect.as(Effect.sleep(this.#recorder.replyMillis()), result)
          )
        })
        if (this.flow.queued > 0) this.#recorder.queuedAtMillis = this.#recorder.now()
      })
    )
    return Effect.catchIf(
      sent,
      (failure) => failure === "Overloaded" && this.flow.resends && attempt < attemptsMax,
      () => Effect.delay(this.#request(session, operation, attempt + 1), retryMillis)
    )
  }
}
