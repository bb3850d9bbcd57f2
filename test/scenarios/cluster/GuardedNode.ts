/** Adds authorization to a node of the in-process cluster. */
import { Context, Effect, Layer } from "effect"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import type { Running } from "./Cluster.ts"

/** The services that a node's clients use. */
export const portsOf = Effect.fnUntraced(function*({ locks, node }: Pick<Running, "locks" | "node">) {
  const dependencies = Layer.mergeAll(
    Layer.succeed(RaftNode, node),
    Layer.succeed(Locks, locks),
    Layer.succeed(ClusterKeys, Effect.succeed([]))
  )
  const context = yield* Layer.build(Layer.provideMerge(Layer.provideMerge(Guard.layer, dependencies), serverDefaults))
  return { guard: Context.get(context, Guard), locks: yield* Effect.provide(GuardedLocks.make, context) }
})
