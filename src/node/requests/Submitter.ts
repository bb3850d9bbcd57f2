/**
 * Submits the requests of this node's own callers to the inbox, through admission control. Each request gets exactly
 * one outcome.
 */
import { Effect, Queue, type Scope } from "effect"
import type { AdmissionControl } from "../admission/AdmissionControl.ts"
import type { Sender } from "../admission/Flow.ts"
import type { Answer, Reply } from "../Command.ts"
import type { Environment } from "../Environment.ts"
import { RequestFailed } from "../NodeErrors.ts"
import { makePending, type Operation, type Outcome, type Pending, type Requests } from "./PendingRequests.ts"
import * as RenewalBatcher from "./RenewalBatcher.ts"
import type { Leases } from "./RenewalPace.ts"

/** A request from a local caller. */
export interface Submitted {
  readonly _tag: "Submitted"
  readonly pending: Pending
}

/**
 * Stops waiting for an outcome. Returns true if the request was still queued for admission and has been dropped, which
 * a detached acquire never is.
 */
export type StopWaiting = (isDetached?: boolean) => boolean

/** `waitMillis` extends the request timeout. */
export interface Submitter {
  /** Calls `settle` once with the outcome. */
  readonly start: (
    request: string,
    operation: Operation,
    waitMillis: number,
    settle: (outcome: Outcome) => void,
    sender?: Sender
  ) => StopWaiting
  /** Waits for the outcome. Interruption detaches the request, like `StopWaiting`. */
  readonly run: <A extends Reply | Answer>(
    request: string,
    operation: Operation,
    waitMillis: number,
    sender?: Sender
  ) => Effect.Effect<A, RequestFailed>
}

interface Dependencies {
  readonly admissionControl: AdmissionControl
  readonly env: Environment
  readonly inbox: Queue.Enqueue<Submitted>
  readonly lockStore: Leases
  readonly requests: Requests
}

export const make = Effect.fnUntraced(function*(
  { admissionControl, env: { fibers, now, traces }, inbox, lockStore, requests }: Dependencies
): Effect.fn.Return<Submitter, never, Scope.Scope> {
  const submitInBatch = yield* RenewalBatcher.make(lockStore, (pending) => {
    // While the batcher held the request, it may have been sent or settled.
    if (!requests.isUnsent(pending)) return
    if (Queue.offerUnsafe(inbox, { _tag: "Submitted", pending })) return
    requests.remove(pending.request)
    pending.settle({ failure: "overloaded" })
  }, admissionControl.isFull)
  const submit = (pending: Pending) =>
    requests.add(pending) ? submitInBatch(pending) : pending.settle({ failure: "overloaded" })
  yield* fibers.forkScoped(admissionControl.run(submit))

  const start: Submitter["start"] = (request, operation, waitMillis, onOutcome, sender) => {
    const nowMillis = now()
    const trace = traces?.of(sender?.parent)
    let isAwaited = true
    const settle = (outcome: Outcome) => {
      if (!isAwaited) return
      if (trace !== undefined) traces?.settled(trace, outcome)
      onOutcome(outcome)
    }
    const deadlineMillis = nowMillis + waitMillis + requestTimeoutMillis
    const pending = makePending({ request, operation, origin: null, trace, deadlineMillis, settle }, nowMillis)
    if (admissionControl.offer(pending, sender)) submit(pending)
    return (isDetached = false) => {
      isAwaited = false
      requests.remove(request)
      traces?.ended(trace, "hung up")
      return admissionControl.cancel(pending, isDetached)
    }
  }

  const run: Submitter["run"] = (request, operation, waitMillis, sender) =>
    Effect.callback((resume) => {
      const settle = (outcome: Outcome) =>
        resume(
          "reply" in outcome
            ? Effect.succeed(outcome.reply as never)
            : Effect.fail(new RequestFailed({ reason: outcome.failure }))
        )
      const stopWaiting = start(request, operation, waitMillis, settle, sender)
      return Effect.sync(() => void stopWaiting(true))
    })

  return { start, run }
})

/** The request timeout. It applies even if a leader exists but does not respond. */
const requestTimeoutMillis = 10_000
