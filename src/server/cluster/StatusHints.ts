/** The facts that select the notices of `holdfast status`. Only client RPC reports them, along with the status. */
import { Context, Effect, Layer } from "effect"
import type { RpcStatus } from "../../api/rpc/NodeRpcs.ts"
import { NodeConfig, rejectsGuests } from "../../config/NodeConfig.ts"
import { CurrentClientMemory } from "../../net/ClientMemory.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { StoreOrigin } from "../../storage/StoreOrigin.ts"
import { Traffic } from "../metrics/TrafficCounters.ts"

export class StatusHints extends Context.Service<StatusHints, {
  readonly read: Effect.Effect<Pick<RpcStatus, "hints">>
}>()("server/StatusHints") {}

export const layer = Layer.effect(
  StatusHints,
  Effect.gen(function*() {
    const { access, status } = yield* RaftNode
    const { wasUpgraded } = yield* StoreOrigin
    const allowsGuests = !rejectsGuests(yield* NodeConfig)
    const [{ ports }, memory] = [yield* Traffic, yield* CurrentClientMemory]
    const read = Effect.map(status, ({ isCaughtUp, lastApplied }) => {
      // A lagging node may not have applied the entry that enables authentication.
      const isAuthenticationDisabled = allowsGuests && isCaughtUp && lastApplied > 0 && !access().requiresAuthentication
      const usage = [...ports].map(([name, port]) => ({
        what: `${name} connections`,
        share: port.count / port.countMax
      }))
      if (memory !== null) usage.push({ what: "requests in flight", share: memory.saturation })
      return { hints: { wasUpgraded, isAuthenticationDisabled, usage } }
    })
    return { read }
  })
)
