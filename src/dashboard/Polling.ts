/**
 * Keeps data current by repeating a query while the page is visible. If a request fails, the last data is kept along
 * with the error.
 */
import { useEffect, useRef, useState } from "preact/hooks"
import { errorMessage, HttpError, NetworkError, type Query } from "./Api.ts"
import type { Polled } from "./Freshness.ts"

const pending: Polled<never> = {
  data: undefined,
  receivedAt: 0,
  ageMs: 0,
  error: undefined,
  status: 0,
  isUnreachable: false
}

/** The delay until the next poll: at least four times the last response time, so that a slow node gets less load. */
const delayAfter = (elapsedMs: number, intervalMs: number) => Math.max(intervalMs, 4 * elapsedMs)

/** Polls a query at an interval, unless `query` is null. Changing `refreshKey` triggers an immediate request. */
export const usePolling = <A>(query: Query<A> | null, intervalMs: number, refreshKey?: unknown): Polled<A> => {
  const key = query?.key
  const [state, setState] = useState<Polled<A> & { readonly key: string | undefined }>({ ...pending, key })
  useEffect(() => {
    // If the same query is resumed later, its earlier result may no longer be true.
    if (query === null) return setState({ ...pending, key })
    let isCanceled = false
    let timer = 0
    let latestRound = 0
    const poll = async () => {
      const round = ++latestRound
      const startedAt = Date.now()
      try {
        const result = await query.load()
        if (!isCanceled) setState({ ...pending, ...result, key, status: 200, receivedAt: Date.now() })
      } catch (error) {
        const failure = {
          error: errorMessage(error),
          status: error instanceof HttpError ? error.status : 0,
          isUnreachable: error instanceof NetworkError
        }
        if (!isCanceled) setState((last) => ({ ...(last.key === key ? last : pending), ...failure, key }))
      }
      // If the page was hidden and shown again meanwhile, a newer round has taken over.
      if (isCanceled || document.hidden || round !== latestRound) return
      timer = window.setTimeout(poll, delayAfter(Date.now() - startedAt, intervalMs))
    }
    // A hidden page sends nothing: browsers throttle its timers to once a minute anyway.
    const restart = () => {
      clearTimeout(timer)
      if (!document.hidden) poll()
    }
    document.addEventListener("visibilitychange", restart)
    restart()
    return () => {
      isCanceled = true
      clearTimeout(timer)
      document.removeEventListener("visibilitychange", restart)
    }
  }, [key, intervalMs, refreshKey])
  // Never return the result of a previous query.
  return state.key === key ? state : pending
}

/** Keeps the previous result while that of a new query is pending, so that a list stays while the user types. */
export const useLatestResult = <A>(polled: Polled<A>): Polled<A> => {
  const shown = useRef(polled)
  if (polled.data !== undefined || polled.error !== undefined) shown.current = polled
  return shown.current
}

/** The current time, for components that show an age. The component renders again every second. */
export const useNow = (): number => {
  const [, setTick] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1000)
    return () => clearInterval(timer)
  }, [])
  return Date.now()
}
