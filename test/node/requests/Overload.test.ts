/** An overloaded node rejects acquires while it still accepts renewals. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Command } from "../../../src/node/Command.ts"
import { capacityFor, makePending, type Pending, Requests } from "../../../src/node/requests/PendingRequests.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { acquire, release, renew } from "../../lock/support/commands.ts"
import { leader } from "../../raft/support/build.ts"
import { makeReplica } from "../support/replica.ts"

it("acquires leave an eighth of the request table to renewals", () => {
  const requests = new Requests({ countMax: 16, bytesMax: 1 })
  const defaults = { origin: null, deadlineMillis: Infinity, settle: () => {}, trace: undefined }
  const fill = (command: Command) => {
    let count = 0
    while (requests.add(makePending({ ...defaults, request: command._tag + count, operation: { command } }, 0))) count++
    return count
  }
  assert.deepStrictEqual([fill(acquire("a", "s")), fill(renew("s", "r"))], [14, 2])
})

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

it.each([["Released", true], ["LimitReached", false], ["NodeTooOld", false]])(
  "the reply %s counts as a measurement of the commit latency: %s",
  (_tag, expected) => {
    const decided: Array<boolean> = []
    const finished = (_: Pending, isDecided: boolean) => decided.push(isDecided)
    const progress = { started: () => {}, finished }
    const requests = new Requests({ countMax: 8, bytesMax: 1, progress })
    requests.add(
      { request: "r", origin: null, operation: { command: renew("s") }, settle: () => {} } as unknown as Pending
    )
    requests.settle("r", { _tag } as never)
    assert.deepStrictEqual(decided, [expected])
  }
)
