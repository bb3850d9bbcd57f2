/**
 * `holdfast init`: creates a cluster from nodes that have no data. It changes nothing if the cluster exists.
 */
import { Effect, Option, Schedule } from "effect"
import { Command, Flag } from "effect/cli"
import type { HostAndPort } from "../../api/Address.ts"
import type { InitResult } from "../../api/rpc/NodeRpcs.ts"
import { connectToAny } from "../../client/AdminClient.ts"
import { describeRpcError, isConnectionError, NodeLost, NoNodeAnswers } from "../../client/ClientErrors.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { expandNodes } from "../../client/transport/DnsDiscovery.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed, noCluster } from "../ExitCodes.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { jsonFlag, nodesFlag, resolveNodes } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { monotonicMillis } from "../requests/Failover.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  wait: durationFlag("wait").pipe(
    Flag.withDescription("How long to wait for all nodes to start (default: 30s)"),
    Flag.optional
  )
}

export const init = Command.make(
  "init",
  flags,
  Effect.fnUntraced(function*({ json, nodes, wait }) {
    const addresses = yield* resolveNodes(nodes, process.env)
    const deadline = (yield* monotonicMillis) + Option.getOrElse(wait, () => 30_000)
    const remaining = Effect.map(monotonicMillis, (now) => Math.max(0, deadline - now))
    const result = yield* Effect.retry(request(addresses, remaining), {
      schedule: Schedule.spaced(retryMillis),
      while: (error) =>
        Effect.map(remaining, (millis) => millis > 0 && (error instanceof NoNodeAnswers || error instanceof NodeLost))
    }).pipe(Effect.catchTag("NoNodeAnswers", withKeyHint))
    if ("reason" in result) {
      return yield* new ExitWith({ code: result.outcome === "refused" ? failed : noCluster, message: result.reason })
    }
    const { clusterId } = result
    const created = result.outcome === "created"
    const text = created ? `Created cluster ${clusterId}.` : `Cluster ${clusterId} already exists. Nothing was changed.`
    yield* show(json, { created, clusterId }, text)
  })
).pipe(Command.withDescription("Create a new cluster from nodes that have no data"))

const retryMillis = 250

/** A node with a key and no data cannot know yet whether it serves callers without a key, so it rejects them. */
const withKeyHint = Effect.fnUntraced(function*(error: NoNodeAnswers) {
  if ((yield* Effect.flatten(CurrentCredentials)).length > 0) return yield* error
  const message = `${error.message}. If the nodes have a cluster key, set HOLDFAST_CLUSTER_KEY_FILE`
  return yield* new NoNodeAnswers({ message })
})

/** The time that a node gets at least, so that a late first contact still allows an election. */
const electionMillis = 3_000

const request = Effect.fnUntraced(function*(addresses: ReadonlyArray<HostAndPort>, remaining: Effect.Effect<number>) {
  const { address, rpc, status: { clusterId } } = yield* connectToAny(yield* expandNodes(addresses))
  if (clusterId !== undefined) return { outcome: "exists", clusterId } satisfies InitResult
  const lost = (error: unknown) => Effect.fail(new NodeLost({ message: `${address}: ${describeRpcError(error)}` }))
  return yield* rpc.init({ waitMs: Math.max(electionMillis, yield* remaining) }).pipe(
    Effect.catchIf(isConnectionError, lost),
    Effect.catchDefect(lost)
  )
}, Effect.scoped)
