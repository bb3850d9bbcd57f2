/** The facts that select the notices of `holdfast status`. Only client RPC reports them, along with the status. */
import { Context, Effect, Layer } from "effect"
import type { RpcStatus } from "../../api/rpc/NodeRpcs.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { StoreOrigin } from "../../storage/StoreOrigin.ts"

/** The default reports no hints, as earlier releases do. */
export const StatusHints = Context.Reference<{
  readonly read: Effect.Effect<Pick<RpcStatus, "hints">>
}>("server/StatusHints", {
  defaultValue: () => ({ read: Effect.succeed({}) })
})

export const layer = Layer.effect(
  StatusHints,
  Effect.gen(function*() {
    const { access, status } = yield* RaftNode
    const { wasUpgraded } = yield* StoreOrigin
    const read = Effect.map(status, ({ isCaughtUp, lastApplied }) => {
      // A lagging node may not have applied the entry that enables authentication.
      const isAuthenticationDisabled = isCaughtUp && lastApplied > 0 && !access().requiresAuthentication
      return { hints: { wasUpgraded, isAuthenticationDisabled } }
    })
    return { read }
  })
)
