/**
 * Provides an `AdminClient` to the commands that inspect or administer the cluster over RPC.
 */
import { Effect, type Option } from "effect"
import { AdminClient } from "../../client/AdminClient.ts"
import { resolveNodes } from "../flags/NodesFlag.ts"

/** Runs `use` with an admin client that is connected to the first node that responds. */
export const withAdminClient = <A, E, R>(
  nodes: Option.Option<string>,
  use: (client: AdminClient["Service"]) => Effect.Effect<A, E, R>
) =>
  Effect.flatMap(
    resolveNodes(nodes, process.env),
    (addresses) => Effect.provide(Effect.flatMap(AdminClient, use), AdminClient.layer(addresses))
  )
