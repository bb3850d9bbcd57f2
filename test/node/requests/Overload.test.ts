/** An overloaded node rejects acquires while it still accepts renewals. */
import { assert, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import type { Command } from "../../../src/node/Command.ts"
import type { Environment } from "../../../src/node/Environment.ts"
import { capacityFor, type Pending, Requests } from "../../../src/node/requests/PendingRequests.ts"
import * as Submitter from "../../../src/node/requests/Submitter.ts"

it.effect.each([["inbox", 16, 1_000], ["request table", 1_000, 16]] as const)(
  "acquires leave an eighth of the capacity to renewals: %j",
  ([, inboxLength, countMax]) =>
    Effect.gen(function*() {
      const inbox = yield* Queue.bounded<Submitter.Submitted>(inboxLength)
      const requests = new Requests({ countMax, bytesMax: 1 })
      const { start } = yield* Submitter.make({ now: () => 0 } as Environment, requests, inbox)
      /** Submits requests until one is rejected, and returns how many were accepted. */
      const fill = (_tag: Command["_tag"]) => {
        const outcomes: Array<unknown> = []
        let count = 0
        for (; outcomes.length === 0; count++) {
          start(`${_tag}/${count}`, { command: { _tag, params: {} } as Command }, 0, (outcome) => outcomes.push(outcome))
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
