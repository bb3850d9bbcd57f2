/**
 * Runs a command against the cluster: with a client that has found a node, and output for people or for scripts.
 */
import { Effect, type Option } from "effect"
import { AdminClient } from "../../client/AdminClient.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"

/** Uses the first node that answers. */
export const ask = <A, E, R>(
  nodes: Option.Option<string>,
  use: (client: AdminClient["Service"]) => Effect.Effect<A, E, R>
) =>
  Effect.flatMap(
    resolveNodes(nodes, process.env),
    (addresses) => Effect.provide(Effect.flatMap(AdminClient, use), AdminClient.layer(addresses))
  )
