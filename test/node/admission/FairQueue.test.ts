/** Tests the quantum of flows with a backlog. `AdmissionControl.test.ts` covers priorities and quiet flows. */
import { assert, it } from "@effect/vitest"
import { Array as Arr } from "effect"
import { FairQueue, type Item } from "../../../src/node/admission/FairQueue.ts"
import { Flow } from "../../../src/node/admission/Flow.ts"

interface Request extends Item<Request> {
  readonly sender: number
}

it.each(
  [
    [2, "acquire", 1, 16],
    [2, "acquire", 8, 2],
    [2, "release", 100, 1],
    [50, "open", 1, 10],
    [600, "acquire", 1, 1],
    [2, "renewal", 1, 1]
  ] as const
)(
  "each of %d flows with %s requests of weight %d admits %d in a row, in every cycle",
  (flows, priority, weight, quantum) => {
    const queue = new FairQueue<Request>()
    const senders = Arr.range(1, flows)
    for (const sender of senders) {
      const request = { sender, flow: new Flow(), priority, weight, hasPrecedence: false }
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
