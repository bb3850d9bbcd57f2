/**
 * The RPC transport reports a malformed leader address as an unreachable node instead of crashing.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import * as RpcTransport from "../../src/client/transport/RpcTransport.ts"

it.effect.each(["::1:7081", "", "leader"])(
  "connect fails with NoAnswer for the malformed leader address %o",
  (address) =>
    Effect.gen(function*() {
      const { connect } = yield* ClientTransport
      const rejected = yield* Effect.flip(connect(address, () => {}))
      assert.deepInclude(rejected, { _tag: "NoAnswer", address, why: "invalid address" })
    }).pipe(Effect.scoped, Effect.provide(RpcTransport.layer([])))
)
