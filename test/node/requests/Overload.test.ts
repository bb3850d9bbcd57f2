/** An overloaded node rejects acquires while it still accepts renewals. */
import { assert, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import type { Command } from "../../../src/node/Command.ts"
import type { Environment } from "../../../src/node/Environment.ts"
import { capacityFor, makePending, type Pending, Requests } from "../../../src/node/requests/PendingRequests.ts"
import * as Submitter from "../../../src/node/requests/Submitter.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { acquire, release, renew } from "../../lock/support/commands.ts"
import { leader } from "../../raft/support/build.ts"
import { makeReplica } from "../support/replica.ts"

it.effect.each([["inbox", 16, 1_000], ["request table", 1_000, 16]] as const)(
  "acquires leave an eighth of the capacity to renewals: %j",
  ([, inboxLength, countMax]) =>
    Effect.gen(function*() {
      const inbox = yield* Queue.bounded<Submitter.Submitted>(inboxLength)
      const requests = new Requests({ countMax, bytesMax: 1 })
      const leases = { renewalSlack: () => 0 }
      const { start } = yield* Submitter.make({ now: () => 0 } as Environment, requests, leases, inbox)
      /** Submits requests until one is rejected, and returns how many were accepted. */
      const fill = (_tag: Command["_tag"]) => {
        const outcomes: Array<unknown> = []
        let count = 0
        for (; outcomes.length === 0; count++) {
          start(
            `${_tag}/${count}`,
            { command: { _tag, params: {} } as Command },
            0,
            (outcome) => outcomes.push(outcome)
          )
        }
        assert.deepStrictEqual(outcomes, [{ failure: "overloaded" }])
        return count - 1
      }
      assert.deepStrictEqual([fill("Acquire"), fill("RenewSession")], [14, 2])
    })
)

it("a Redis transaction or batch may use the reserve only if it acquires no lock", () => {
  const capacities = ["Update", "Release", "Take"].map((_tag) => {
    const step = { changes: [{ _tag: "Update" }, { _tag }] }
    const commands = [{ _tag: "Transact", ...step }, { _tag: "TransactBatch", steps: [{ changes: [] }, step] }]
    return commands.map((command) => capacityFor({ operation: { command } } as unknown as Pending, 16))
  })
  assert.deepStrictEqual(capacities, [[16, 16], [16, 16], [14, 14]])
})

it.each([[["Get", "Delete"], ["Get"], 16], [[], ["Delete"], 16], [["Delete"], ["Put"], 14], [["Get"], [], 14]])(
  "an etcd transaction may use the reserve only if it deletes a key and puts none: %j or %j",
  (success, failure, expected) => {
    const txn = { success: success.map((_tag) => ({ _tag })), failure: failure.map((_tag) => ({ _tag })) }
    assert.strictEqual(
      capacityFor({ operation: { command: { _tag: "KeyTxn", txn } } } as unknown as Pending, 16),
      expected
    )
  }
)

/** Routes batches of commands at a leader whose limit is 800 uncommitted bytes. Returns the accepted request IDs. */
const makeRouting = Effect.fnUntraced(function*(origin: NodeId | null) {
  const state = leader({ log: [1], settings: { ...defaultSettings, uncommittedBytesMax: 800 } })
  const { replica: { requests, router } } = yield* makeReplica(state)
  return (uncommittedBytes: number, ...commands: ReadonlyArray<Command>) => {
    const defaults = { origin, deadlineMillis: Infinity, settle: () => {}, trace: undefined }
    const batch = commands.map((command) =>
      makePending({ ...defaults, request: "request" in command ? command.request : "", operation: { command } }, 0)
    )
    for (const pending of batch) requests.add(pending)
    return router.route({ ...state, role: { ...state.role, uncommittedBytes } }, batch).map(({ request }) => request)
  }
})

it.effect.each([["local", null], ["forwarded", NodeId.make("n2")]] as const)(
  "acquires leave an eighth of the uncommitted log to renewals and releases: %j",
  ([, origin]) =>
    Effect.gen(function*() {
      const route = yield* makeRouting(origin)
      const acceptedAt = (bytes: number) =>
        route(
          bytes,
          acquire(`acquire ${bytes}`, "s"),
          renew("s", `renew ${bytes}`),
          release(`release ${bytes}`, "s", 1)
        )
      assert.deepStrictEqual([700, 701, 800, 801].map(acceptedAt), [
        ["acquire 700", "renew 700", "release 700"],
        ["renew 701", "release 701"],
        ["renew 800", "release 800"],
        []
      ])
    })
)

it.effect("one batch of acquires with large values does not use up the reserve of the uncommitted log", () =>
  Effect.gen(function*() {
    const route = yield* makeRouting(null)
    const large = (request: string) => acquire(request, "s", { value: "v".repeat(60) })
    assert.deepStrictEqual(route(600, large("a"), large("b"), large("c"), renew("s", "d")), ["a", "b", "d"])
    assert.deepStrictEqual(route(600, large("e")), ["e"])
  }))
