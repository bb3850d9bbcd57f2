/**
 * Conformance scenarios for the option `reentrant`.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import type { Run, RunOptions } from "../../support/adapters/Adapter.ts"
import {
  becomesFree,
  behindGateway,
  type Context,
  cycle,
  endlessTtlMs,
  failure,
  finish,
  forVariants,
  hold,
  lossReason,
  type Scenario
} from "./Scenario.ts"

type Holder = Run & { readonly token: number }

/** The options of a reentrant call in the work of this run. The call would fail if it had to wait. */
const inside = ({ id }: Run, name: string) => ({ name, inside: id, reentrant: true, waitMs: 0 })

const assertStillHeld = Effect.fnUntraced(function*({ client, cluster, name }: Context, { token }: Holder) {
  // However slow the machine is, a premature release would overtake these requests of the same process.
  yield* Effect.replicateEffect(cycle(client, { name: `${name}/other` }), 2)
  const tokens = (yield* cluster.inspect(name)).holders.map((holder) => holder.token)
  assert.deepEqual(tokens, [token], "the lock was released while another block was running")
})

export const sameGrant: Scenario = {
  title: "reentrancy: an inner block gets the same token without a request, and its end does not release the lock",
  run: Effect.fnUntraced(function*(shared) {
    const { gateway, ...base } = yield* behindGateway(shared)
    const cases: ReadonlyArray<readonly [outer: Partial<RunOptions>, inner: Partial<RunOptions>]> = [
      [{}, {}],
      [{ reentrant: true }, { shared: true }],
      [{ shared: true }, { shared: true }],
      [{ also: [`${base.name}/also`] }, {}],
      [{ lead: true }, {}]
    ]
    for (const [index, [outerOptions, innerOptions]] of cases.entries()) {
      const { client, cluster, name } = { ...base, name: `${base.name}/${index}` }
      const outer = yield* hold(client, { name, ttlMs: endlessTtlMs, ...outerOptions })
      // The value identifies any request for an inner block.
      const options = { ...innerOptions, value: "inner" }
      const inner = yield* hold(client, { ...inside(outer, name), ...options })
      const innermost = yield* hold(client, { ...inside(inner, name), ...options })
      assert.deepEqual([inner.token, innermost.token], [outer.token, outer.token])
      yield* Effect.forEach([innermost, inner], finish)
      yield* assertStillHeld({ ...base, name }, outer)
      assert.ok(yield* outer.isHeld, "the outer block has lost the lock")
      yield* finish(outer)
      yield* becomesFree(cluster, name)
    }
    assert.deepEqual(gateway.requests(/acquire/).filter(({ fields }) => fields["value"] === "inner"), [])
  })
}

export const ordinaryAcquire: Scenario = {
  title: "reentrancy: without an enclosing block that covers the lock, the call is an ordinary acquire",
  run: Effect.fnUntraced(function*({ adapter, client, cluster, name }) {
    const [readers, pool] = [`${name}/readers`, `${name}/pool`]
    const outer = yield* hold(client, { name })
    const reader = yield* hold(client, { name: readers, shared: true })
    const permit = yield* hold(client, { name: pool, permits: 2 })
    const errors = {
      "without the option": yield* failure(client, { ...inside(outer, name), reentrant: false }),
      "outside the block": yield* failure(client, { name, reentrant: true, waitMs: 0 }),
      "another client": yield* failure(yield* adapter.open(cluster.urls()), inside(outer, name)),
      "another name": yield* failure(client, inside(outer, readers)),
      "an upgrade": yield* failure(client, inside(reader, readers))
    }
    for (const [call, error] of Object.entries(errors)) assert.equal(error, "lock-held", call)
    assert.equal(yield* failure(client, inside(permit, pool)), "mode-conflict")
    yield* Effect.forEach([outer, reader, permit], finish)
  })
}

export const rejectedOptions: Scenario = {
  title: "reentrancy: an option that changes the grant is rejected, with or without an enclosing block",
  run: Effect.fnUntraced(function*({ client, name }) {
    const outer = yield* hold(client, { name })
    for (const option of [{ permits: 2 }, { atLeastMs: 5_000 }, { progressMs: 5_000 }, { maxHoldMs: 5_000 }]) {
      for (const call of [inside(outer, name), { name: `${name}/free`, reentrant: true }]) {
        assert.equal(yield* failure(client, { ...call, ...option }), "invalid-request", JSON.stringify(option))
      }
    }
    yield* finish(outer)
  })
}

export const release: Scenario = {
  title: "reentrancy: a release through any handle takes effect only when every other block has ended",
  run: forVariants(
    ["inner", "outer"],
    Effect.fnUntraced(function*(context, releaser) {
      const { client, cluster, name } = context
      const outer = yield* hold(client, { name })
      const inner = yield* hold(client, inside(outer, name))
      yield* (releaser === "inner" ? inner : outer).release
      yield* assertStillHeld(context, outer)
      yield* finish(inner)
      if (releaser === "inner") yield* assertStillHeld(context, outer)
      else {
        yield* becomesFree(cluster, name)
        assert.equal(yield* failure(client, inside(outer, name)), "lock-lost")
      }
      yield* finish(outer)
      yield* becomesFree(cluster, name)
    })
  )
}

export const loss: Scenario = {
  title: "reentrancy: a loss stops every block, and a later call inside them fails",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    // Over HTTP, the next renewal reports the loss.
    const outer = yield* hold(client, { name, ttlMs: 12_000 })
    const inner = yield* hold(client, inside(outer, name))
    yield* cluster.free(name, 0)
    const reason = yield* lossReason(inner)
    assert.equal(yield* inner.finish, "lock-lost")
    assert.equal(yield* lossReason(outer), reason)
    assert.equal(yield* failure(client, inside(outer, name)), "lock-lost")
    assert.equal(yield* outer.finish, "lock-lost")
    yield* becomesFree(cluster, name)
  })
}
