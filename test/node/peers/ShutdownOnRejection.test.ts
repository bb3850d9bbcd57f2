/**
 * Tests when rejections stop a node: one peer may be wrong, a quorum is not, and some reasons are transient.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as ShutdownOnRejection from "../../../src/node/peers/ShutdownOnRejection.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { Refusal } from "../../../src/transport/Transport.ts"
import { node } from "../../raft/support/build.ts"
import { makeReplica } from "../support/replica.ts"

const member = node({ log: [1, 1] })
const empty = node()
/** A member that knows that its whole log is committed. */
const settled = node({ log: [1, 1], snapshot: 2 })

/** Delivers the rejections in order, and returns for each whether it stops the node. */
const stopsAt = Effect.fnUntraced(function*(
  state: typeof member,
  reason: Refusal["reason"],
  by: ReadonlyArray<readonly [name: string, millis: number]>
) {
  let now = 0
  const peers = new Map(["n1", "n2", "n3"].map((name) => [NodeId.make(name), { host: name, port: 1 }]))
  const { replica } = yield* makeReplica(state, { config: { peers }, now: () => now })
  const stopped: Array<boolean> = []
  for (const [name, millis] of by) {
    now = millis
    const rejections = [{ peer: NodeId.make(name), refusal: { reason, message: "" } }]
    const checked = ShutdownOnRejection.check(replica, state, rejections)
    stopped.push(yield* Effect.match(checked, { onFailure: () => true, onSuccess: () => false }))
  }
  return stopped
})

const stops = (state: typeof member, reason: Refusal["reason"], by: ReadonlyArray<string>) =>
  stopsAt(state, reason, by.map((name) => [name, 0]))

describe("A node of a three-node cluster", () => {
  it.effect("a member stops after two peers reject it with disk-replaced", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* stops(settled, "disk-replaced", ["n2", "n2", "n3"]), [false, false, true])
    }))

  it.effect("a member ignores unknown-node rejections, because the rejecting peers will catch up", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* stops(member, "unknown-node", ["n2", "n3"]), [false, false])
      assert.deepStrictEqual(yield* stops(empty, "unknown-node", ["n2", "n3"]), [false, true])
    }))

  it.effect("a node with an empty log stops when one peer repeats unknown-node for five seconds", () =>
    Effect.gen(function*() {
      const repeated = [["n2", 0], ["n2", 4_999], ["n2", 5_000]] as const
      assert.deepStrictEqual(yield* stopsAt(empty, "unknown-node", repeated), [false, false, true])
      const rarely = [["n2", 0], ["n2", 5_001], ["n2", 9_000]] as const
      assert.deepStrictEqual(yield* stopsAt(empty, "unknown-node", rarely), [false, false, false])
    }))

  it.effect("a node stops only after two peers reject it with wrong-cluster, even if it is the only voter", () =>
    Effect.gen(function*() {
      const alone = node({ voters: 1, log: [1, 1], snapshot: 2 })
      assert.deepStrictEqual(yield* stops(alone, "wrong-cluster", ["n2", "n2", "n3"]), [false, false, true])
    }))

  it.effect("a node with an empty log stops after a single disk-replaced", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* stops(empty, "disk-replaced", ["n2"]), [true])
    }))

  it.effect.each(["version", "wrong-node", "name-in-use"] as const)(
    "a member keeps running when both peers reject it with %s",
    (reason) =>
      Effect.gen(function*() {
        assert.deepStrictEqual(yield* stops(member, reason, ["n2", "n3"]), [false, false])
      })
  )
})
