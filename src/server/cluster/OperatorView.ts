/**
 * The node's status and readings as operators see them, which include the overload that clients report. Admission,
 * elections, readiness and placement must not depend on such reports, and read `RaftNode` directly.
 */
import { Effect } from "effect"
import type { NodeStatus } from "../../node/NodeStatus.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { CurrentClientRegistry } from "../clients/ClientRegistry.ts"

export const make = Effect.gen(function*() {
  const [node, clients] = [yield* RaftNode, yield* CurrentClientRegistry]
  const withReports = (status: NodeStatus) => clients?.withReportedOverload(status) ?? status
  return {
    status: Effect.map(node.status, withReports),
    readings: Effect.map(node.readings, (readings) => ({ ...readings, status: withReports(readings.status) }))
  }
})
