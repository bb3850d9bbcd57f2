/**
 * Runs an acquire as a promise. It calls the engine directly, because a fiber would cost more than the acquire itself.
 */
import { InvalidRequest } from "../../api/Problems.ts"
import type { AcquireRequest } from "../engine/AcquireRequestParams.ts"
import type { AcquireListener } from "../engine/Acquisition.ts"
import type { Client } from "../engine/Client.ts"
import type { HeldLock } from "../engine/HeldLock.ts"
import { withCallerStack } from "./RunPromise.ts"

/** Acquires a lock. If the signal aborts first, cancels the acquire and rejects with the signal's reason. */
export const acquire = (
  engine: Client["Service"],
  readRequest: () => AcquireRequest | InvalidRequest,
  signal: AbortSignal | undefined
): Promise<HeldLock> => {
  if (signal?.aborted === true) return Promise.reject(signal.reason)
  return new Promise<HeldLock>((granted, rejected) => {
    const request = readRequest()
    if (request instanceof InvalidRequest) rejected(request)
    else if (signal) beginUntil(signal, engine, request, { granted, rejected })
    else engine.begin(request, { granted, rejected })
  }).catch((error: unknown) => {
    throw error === signal?.reason ? error : withCallerStack(error)
  })
}

const beginUntil = (
  signal: AbortSignal,
  engine: Client["Service"],
  request: AcquireRequest,
  { granted, rejected }: AcquireListener
): void => {
  let isPending = true
  const abort = () => engine.cancel(acquisition, () => rejected(signal.reason))
  const afterDetach = <A>(settle: (result: A) => void) => (result: A) => {
    isPending = false
    signal.removeEventListener("abort", abort)
    settle(result)
  }
  const acquisition = engine.begin(request, { granted: afterDetach(granted), rejected: afterDetach(rejected) })
  if (!isPending) return
  // Starting an acquire checks the leases, which aborts the signals of locks that have expired.
  if (signal.aborted) abort()
  else signal.addEventListener("abort", abort, { once: true })
}
