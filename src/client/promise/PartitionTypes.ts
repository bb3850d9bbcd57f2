/**
 * The types of `partitions` in the promise client.
 */
import type { DurationInput, Held } from "./Types.ts"

/**
 * The options of `partitions`.
 *
 * @example
 * ```ts
 * import { createClient, type PartitionOptions } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const options: PartitionOptions = { ttl: "10 seconds", signal: AbortSignal.timeout(500) }
 * await client.partitions("tenants", 4, options, ({ partition }) => console.log(`polling ${partition}`))
 * ```
 */
export interface PartitionOptions {
  /** How long a crashed worker keeps its partitions, and a new one waits to join. Default: the client's `ttl`. */
  readonly ttl?: DurationInput | undefined
  /** A signal that stops the worker. The call resolves when all its work has stopped. */
  readonly signal?: AbortSignal | undefined
}

/**
 * The work on one partition. It should run until `signal` aborts, which happens when the partition moves, its lock is
 * lost or the worker stops. If it ends earlier, it is called again: after a second, or with a backoff if it rejects.
 *
 * @example
 * ```ts
 * import { createClient, type PartitionWork } from "holdfast/promise"
 * import { setTimeout } from "node:timers/promises"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const consume: PartitionWork = async ({ partition, signal, token }) => {
 *   console.log(`consuming partition ${partition} with token ${token}`)
 *   while (!signal.aborted) await setTimeout(100)
 * }
 * await client.partitions("streams", 4, { signal: AbortSignal.timeout(500) }, consume)
 * ```
 */
export type PartitionWork = (held: Held & { readonly partition: number }) => unknown
