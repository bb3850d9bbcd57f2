/**
 * Submits the requests of this node's own callers to the inbox. Each request gets exactly one outcome, which is
 * `overloaded` if the inbox or the request table is full.
 */
import { Effect, Queue, type Scope, type Tracer } from "effect"
import type { Answer, Reply } from "../Command.ts"
import type { Environment } from "../Environment.ts"
import { RequestFailed } from "../NodeErrors.ts"
import {
  capacityFor,
  makePending,
  type Operation,
  type Outcome,
  type Pending,
  type Requests
} from "./PendingRequests.ts"
import * as RenewalBatcher from "./RenewalBatcher.ts"
import type { Leases } from "./RenewalPace.ts"

/** A request from a local caller. */
export interface Submitted {
  readonly _tag: "Submitted"
  readonly pending: Pending
}

/** `waitMillis` extends the request timeout. `parent` is the parent of the request's spans. */
export interface Submitter {
  /** Calls `settle` once with the outcome. Returns a function that discards the outcome. */
  readonly start: (
    request: string,
    operation: Operation,
    waitMillis: number,
    settle: (outcome: Outcome) => void,
    parent?: Tracer.AnySpan
  ) => () => void
  /** Waits for the outcome. Interruption ends the wait but not the request. */
  readonly run: <A extends Reply | Answer>(
    request: string,
    operation: Operation,
    waitMillis: number,
    parent?: Tracer.AnySpan
  ) => Effect.Effect<A, RequestFailed>
}

export const make = Effect.fnUntraced(function*(
  { now, traces }: Environment,
  requests: Requests,
  leases: Leases,
  inbox: Queue.Enqueue<Submitted>
): Effect.fn.Return<Submitter, never, Scope.Scope> {
  const submitInBatch = yield* RenewalBatcher.make(leases, (pending) => {
    // While the batcher held the request, it may have been sent or settled.
    if (!requests.isUnsent(pending)) return
    const hasCapacity = inbox.messages.length < capacityFor(pending, inbox.capacity)
    if (hasCapacity && Queue.offerUnsafe(inbox, { _tag: "Submitted", pending })) return
    requests.remove(pending.request)
    pending.settle({ failure: "overloaded" })
  })

  const start: Submitter["start"] = (request, operation, waitMillis, onOutcome, parent) => {
    const nowMillis = now()
    const trace = traces?.of(parent)
    const settle = trace === undefined ? onOutcome : (outcome: Outcome) => {
      traces?.settled(trace, outcome)
      onOutcome(outcome)
    }
    const deadlineMillis = nowMillis + waitMillis + requestTimeoutMillis
    const pending = makePending({ request, operation, origin: null, trace, deadlineMillis, settle }, nowMillis)
    if (requests.add(pending)) submitInBatch(pending)
    else pending.settle({ failure: "overloaded" })
    return () => {
      requests.remove(request)
      traces?.ended(trace, "hung up")
    }
  }

  const run: Submitter["run"] = (request, operation, waitMillis, parent) =>
    Effect.callback((resume) => {
      const settle = (outcome: Outcome) =>
        resume(
          "reply" in outcome
            ? Effect.succeed(outcome.reply as never)
            : Effect.fail(new RequestFailed({ reason: outcome.failure }))
        )
      return Effect.sync(start(request, operation, waitMillis, settle, parent))
    })

  return { start, run }
})

/** The request timeout. It applies even if a leader exists but does not respond. */
const requestTimeoutMillis = 10_000
