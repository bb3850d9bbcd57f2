/**
 * Keeps data current by repeating a query while the page is visible. If a request fails, the last data is kept along
 * with the error.
 */
import { useEffect, useState } from "preact/hooks"
import { errorMessage, HttpError, NetworkError, type Query } from "./Api.ts"

export interface Polled<A> {
  readonly data: A | undefined
  /** When `data` arrived; 0 before the first response. */
  readonly receivedAt: number
  /** How old `data` already was when it arrived. */
  readonly ageMs: number
  /** The error of the last request, and its HTTP status, which is 0 without a response. */
  readonly error: string | undefined
  readonly status: number
  readonly isUnreachable: boolean
}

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
    if (query === null) return undefined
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

/** The current time, for components that show an age. The component renders again every second. */
export const useNow = (): number => {
  const [, setTick] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1000)
    return () => clearInterval(timer)
  }, [])
  return Date.now()
}
