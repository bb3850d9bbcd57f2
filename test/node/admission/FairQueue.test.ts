/** Tests the quantum of flows with a backlog. `AdmissionControl.test.ts` covers priorities and quiet flows. */
import { assert, it } from "@effect/vitest"
import { Array as Arr } from "effect"
import { FairQueue, type Item } from "../../../src/node/admission/FairQueue.ts"
import { Flow } from "../../../src/node/admission/Flow.ts"

interface Request extends Item<Request> {
  readonly sender: number
}

it.each([[2, 1, 16], [2, 8, 2], [2, 100, 1], [50, 1, 10], [600, 1, 1]])(
  "each of %d flows with requests of weight %d admits %d in a row, in every cycle",
  (flows, weight, quantum) => {
    const queue = new FairQueue<Request>()
    const senders = Arr.range(1, flows)
    for (const sender of senders) {
      const request = { sender, flow: new Flow(), priority: "acquire", weight, isSingle: false } as const
      for (let at = 0; at < 3 * quantum; at++) queue.add({ ...request, older: undefined, newer: undefined })
    }
    const admitted = Arr.makeBy(2 * flows * quantum, () => {
      const { first } = queue.takeTurn()
      queue.remove(first)
      return first.sender
    })
    assert.deepStrictEqual<unknown>(admitted, [...senders, ...senders].flatMap((id) => Arr.replicate(id, quantum)))
  }
)
