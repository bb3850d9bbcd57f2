/** Enabling authentication: which members prevent it, and the order of its steps. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import type { KeyHolder } from "../../../src/node/peers/MembersRequiringClusterKey.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { checkDisabling, enableAuthentication } from "../../../src/server/access/EnableAuthentication.ts"

const member = (id: string, more: Partial<KeyHolder> = {}): KeyHolder => ({
  nodeId: NodeId.make(id),
  isLinked: true,
  hasKey: true,
  matchIndex: LogIndex.make(7),
  ...more
})

/** Enables authentication with these members. Returns the commands, and the error if there is one. */
const closing = Effect.fnUntraced(function*(members: () => ReadonlyArray<KeyHolder>, hasKey = true) {
  const done: Array<string> = []
  const status = Effect.succeed({ nodeId: "a", lastApplied: LogIndex.make(7) } as never)
  const closed = enableAuthentication(
    { access: () => new AccessTable(), keyHolders: members, status },
    hasKey,
    (step) =>
      Effect.sync(() => void done.push(step._tag === "Close" ? "close" : step.isRequired ? "require" : "take back"))
  )
  const fiber = yield* Effect.forkChild(Effect.result(closed))
  yield* TestClock.adjust("1 minute")
  const result = yield* Fiber.join(fiber)
  return { done, why: result._tag === "Failure" ? result.failure.detail.replace(/^.*? has changed\. /, "") : null }
})

it.effect("Disabling authentication fails if a member is down or would reject guests, and names each", () =>
  Effect.gen(function*() {
    yield* checkDisabling([member("a"), member("b", { hasKey: false })])
    const members = [member("a"), member("b", { rejectsGuests: true }), member("c", { isLinked: false })]
    const { detail } = yield* Effect.flip(checkDisabling(members))
    assert.match(detail, /changed\. b listens beyond loopback: restart it with --insecure\. c is down/)
  }))

describe("Enabling authentication", () => {
  it.effect("enabling authentication first requires the cluster key on every member", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* closing(() => [member("b"), member("c")]), {
        done: ["require", "require", "close"],
        why: null
      })
      assert.deepStrictEqual(yield* closing(() => []), { done: ["require", "require", "close"], why: null })
    }))

  it.effect("enabling authentication fails without any change if members are not ready, and names them", () =>
    Effect.gen(function*() {
      const members = [
        member("b", { isLinked: false, hasKey: false }),
        member("d", { hasKey: false }),
        member("e")
      ]
      assert.deepStrictEqual(yield* closing(() => members), {
        done: [],
        why: "b is down: start it, or remove it from the cluster. " +
          "d has no cluster key: start it with --cluster-key-file."
      })
      assert.deepStrictEqual(yield* closing(() => [member("b")], false), {
        done: [],
        why: "a has no cluster key: start it with --cluster-key-file."
      })
    }))

  it.effect("enabling authentication is rolled back if a member disconnects or does not confirm in time", () =>
    Effect.gen(function*() {
      let looks = 0
      const members = () => [member("b", looks++ === 0 ? {} : { isLinked: false })]
      const { done, why } = yield* closing(members)
      assert.deepStrictEqual(
        [done, why],
        [["require", "require", "take back"], "b is down: start it, or remove it from the cluster."]
      )
      const late = yield* closing(() => [member("b", { matchIndex: LogIndex.make(6) })])
      assert.deepStrictEqual(late, {
        done: ["require", "require", "take back"],
        why: "b has not confirmed in time: retry."
      })
    }))
})
