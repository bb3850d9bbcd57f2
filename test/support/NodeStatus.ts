/**
 * Queries the status of the nodes in a chaos run. A node that does not respond in time yields null.
 */
import { Effect } from "effect"
import type { Status } from "../../src/api/ClusterEndpoints.ts"
import type { TestNode } from "./TestNode.ts"

const responseMillisMax = 1_000

export const statusOf = (node: TestNode): Effect.Effect<Status | null> =>
  node.status.pipe(
    Effect.timeout(responseMillisMax),
    Effect.orElseSucceed(() => null)
  )

/** The node that reports itself leader with the highest term, if any. */
export const leaderOf = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const looked = yield* Effect.forEach(nodes, (node) => Effect.map(statusOf(node), (status) => ({ node, status })), {
    concurrency: "unbounded"
  })
  const leading = looked.filter(({ status }) => status?.state === "LEADER")
  return leading.toSorted((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0]?.node ?? null
})
