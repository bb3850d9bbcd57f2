/** A rate limit that all processes share. */
import type { Work } from "holdfast/promise"
import { locks } from "../locks.ts"

/** Starts at most five calls per second, across all processes. */
export const limited = <A>(call: Work<A>, signal?: AbortSignal): Promise<A> =>
  locks.withLock("geocoder", { permits: 5, atLeast: "1 second", wait: "1 minute", signal }, call)
