/** How many plain HTTP requests a time slice admits, and in which order. */
import { assert, it } from "@effect/vitest"
import { acceptsPerSliceMax, RequestPacer } from "../../../src/ports/http/RequestPacer.ts"

const [acquire, renew] = ["POST /v1/locks/a/acquire", "POST /v1/sessions/renew"]

/** A pacer with a backlog of acquires. Each admitted request takes `machine.requestMillis`. */
const setUp = (requestMillis: number) => {
  const machine = { now: 0, requestMillis }
  const turns: Array<() => void> = []
  const admitted: Array<string> = []
  const unread = new Map<object, number>()
  const pacer = new RequestPacer((resume) => turns.push(resume), () => machine.now, unread)
  const offer = (name: string, { header = "User-Agent: burst", line = acquire, remoteAddress = "192.0.2.1" } = {}) => {
    const start = () => {
      admitted.push(name)
      machine.now += machine.requestMillis
    }
    return pacer.offer({ remoteAddress, admitted: start }, Buffer.from(`${line} HTTP/1.1\r\n${header}\r\n\r\n`))
  }
  for (let count = 0; count < 3_000; count++) offer("burst")
  const iterate = (otherMillis = 0): ReadonlyArray<string> => {
    machine.now += otherMillis
    turns.shift()!()
    return admitted.splice(0)
  }
  return { iterate, machine, offer, pacer, unread }
}

const requestsMax = 167

it.each([
  { requestMillis: 0, count: requestsMax },
  { requestMillis: 1, count: 11 },
  { requestMillis: 50, count: 2 }
])("If a request takes $requestMillis ms, a time slice admits $count acquires", ({ count, requestMillis }) => {
  assert.lengthOf(setUp(requestMillis).iterate(), count)
})

it("After a slow time slice, the next one has its full length", () => {
  const { iterate, machine } = setUp(50)
  assert.lengthOf(iterate(), 2)
  machine.requestMillis = 0
  assert.lengthOf(iterate(), requestsMax)
})

it("Other work on the event loop does not shorten a time slice", () => {
  assert.lengthOf(setUp(1).iterate(100), 11)
})

it("On a slow machine, 22 renewals precede the next acquire of a burst, and a probe does not wait", () => {
  const { iterate, offer } = setUp(50)
  for (let count = 0; count < 100; count++) offer("renewal", { line: renew })
  assert.isTrue(offer("probe", { line: "GET /healthz" }))
  assert.deepStrictEqual(iterate(), [...Array<string>(22).fill("renewal"), "burst"])
})

it.each([
  { remoteAddress: "192.0.2.2" },
  { header: "User-Agent: other" },
  { header: "User-Agent: burst\r\nAuthorization: Bearer other" }
])("The acquire of another client waits for only one request of a burst: %j", (client) => {
  const { iterate, offer } = setUp(0.1)
  offer("other", client)
  assert.strictEqual(iterate().indexOf("other"), 1)
})

it("A postponed request counts as unread from its arrival until it is admitted", () => {
  const { iterate, offer, unread } = setUp(0)
  iterate(7)
  offer("late")
  assert.deepStrictEqual([...unread.values()], [...Array<number>(3_000 - 2 * requestsMax).fill(0), 7])
})

it("New connections postpone a time slice, up to a limit", () => {
  const { iterate, pacer } = setUp(0)
  const accept = () => {
    pacer.connectionAccepted()
    return iterate()
  }
  assert.isEmpty(Array.from({ length: acceptsPerSliceMax }, accept).flat())
  assert.lengthOf(accept(), requestsMax)
})
