/**
 * The revocation notice that a holder gets before its lock is force-released.
 */

/**
 * A warning that a lock is about to be force-released. It is the abort reason of the lock's `notice` signal.
 *
 * @example
 * ```ts
 * import { createClient, type Notice } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await client.withLock("report", async ({ lock }) => {
 *   const report = ({ by, endsInMs }: Notice) => console.log(`${by} revokes the lock in ${endsInMs} ms`)
 *   lock.notice.addEventListener("abort", () => report(lock.notice.reason))
 * })
 * ```
 */
export interface Notice {
  /** The operator or client that force-releases the lock. */
  readonly by: string
  /** The reason given for the force-release, or null. */
  readonly reason: string | null
  /** Milliseconds until the cluster ends the grant. The holder sees the lock as lost after 90% of that time. */
  readonly endsInMs: number
}
