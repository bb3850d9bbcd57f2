/**
 * Warns when authentication is disabled and this node listens on a non-loopback address. Having a cluster key does not
 * imply that authentication is enabled, so this module checks the replicated state. For a node without a cluster key,
 * `config/Warnings.ts` issues the warning.
 */
import { Effect, Layer } from "effect"
import { NodeConfig, rejectsGuests } from "../../config/NodeConfig.ts"
import { isLoopback } from "../../config/Warnings.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"
import { ClusterStatus } from "../cluster/ClusterStatus.ts"

/** Logs the warning once at startup if authentication is disabled, and again whenever it is disabled later. */
export const layer = Layer.effectDiscard(Effect.gen(function*() {
  const config = yield* NodeConfig
  if (isLoopback(config.host) || (yield* ClusterKeys) === null) return
  const { access, status } = yield* RaftNode
  const { unready } = yield* ClusterStatus
  let hasWarned = false
  const shouldWarn = Effect.zipWith(unready, status, (reason, { lastApplied }) => {
    // A lagging node may not know yet that authentication is enabled. A new node is ready before it applies entry 1.
    if (reason !== null || lastApplied === 0) return false
    const hadWarned = hasWarned
    hasWarned = !access().requiresAuthentication
    return hasWarned && !hadWarned
  })
  const warning = rejectsGuests(config) ? Effect.logWarning(guestsRejected) : Effect.logWarning(guestsServed)
  const check = Effect.flatMap(shouldWarn, (should) => should ? warning : Effect.void)
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(check, Effect.sleep(intervalMillis))))
}))

const guestsServed = "Authentication is disabled: anyone who can reach these ports can use the locks without a key. " +
  "Run holdfast auth enable to require one"

const guestsRejected = "Authentication is disabled, but this node listens beyond loopback, so it rejects clients " +
  "without a key. Run holdfast auth enable to require one on all nodes, or serve anyone with --insecure"

const intervalMillis = 2_000
