/**
 * Limits how many connections a process opens to one node at a time. If thousands of clients reconnected at once, all
 * their attempts would time out and be retried. The limit is per node, so a hung node does not delay the others.
 */
import { Effect } from "effect"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import { FifoSemaphore } from "../../net/FifoSemaphore.ts"

export const makeThrottle = (concurrentMax: number) => {
  const throttles = new Map<string, { readonly semaphore: FifoSemaphore; users: number }>()
  return <A, E, R>(node: HostAndPort, attempt: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
    const address = formatAddress(node)
    return Effect.acquireUseRelease(
      Effect.sync(() => {
        const throttle = throttles.get(address) ?? { semaphore: new FifoSemaphore(concurrentMax), users: 0 }
        throttles.set(address, throttle)
        throttle.users += 1
        return throttle
      }),
      ({ semaphore }) => semaphore.withPermit(attempt),
      (throttle) =>
        Effect.sync(() => {
          throttle.users -= 1
          if (throttle.users === 0) throttles.delete(address)
        })
    )
  }
}
