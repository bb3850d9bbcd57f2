/** How many plain HTTP requests a time slice admits, and in which order. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { acceptsPerSliceMax, RequestPacer } from "../../../src/ports/http/RequestPacer.ts"

const [acquire, renew] = ["POST /v1/locks/a/acquire", "POST /v1/sessions/renew"]

/** A pacer whose first time slice is used up. Each admitted request takes `machine.requestMillis` after its slice. */
const setUp = (requestMillis: number) => {
  const machine = { now: 0, requestMillis }
  const turns: Array<() => void> = []
  const admitted: Array<string> = []
  const unread = new Map<object, number>()
  const pacer = new RequestPacer((resume) => turns.push(resume), () => machine.now, unread)
  const offer = (name: string, { header = "User-Agent: burst", line = acquire, remoteAddress = "192.0.2.1" } = {}) =>
    pacer.offer(
      { remoteAddress, admitted: () => admitted.push(name) },
      Buffer.from(`${line} HTTP/1.1\r\n${header}\r\n\r\n`)
    )
  for (let count = 0; count < 3_000; count++) offer("burst")
  const iterate = (otherMillis = 0) =>
    Effect.promise(() => {
      machine.now += otherMillis
      turns.shift()!()
      machine.now += admitted.length * machine.requestMillis
      return Promise.resolve(admitted.splice(0))
    })
  const settledSlice = (otherMillis = 0) => Effect.repeat(iterate(otherMillis), { times: 60 })
  return { iterate, machine, offer, pacer, settledSlice, unread }
}

it.effect.each([
  { requestMillis: 0.1, count: 34 },
  { requestMillis: 0.9, count: 6 },
  { requestMillis: 50, count: 3 }
])(
  "If a request takes $requestMillis ms, a time slice admits $count acquires",
  ({ count, requestMillis }) =>
    Effect.gen(function*() {
      assert.lengthOf(yield* setUp(requestMillis).settledSlice(), count)
    })
)

it.effect("Time slices grow again when requests become fast", () =>
  Effect.gen(function*() {
    const { machine, settledSlice } = setUp(50)
    assert.lengthOf(yield* settledSlice(), 3)
    machine.requestMillis = 0.1
    assert.lengthOf(yield* settledSlice(), 34)
  }))

it.effect("A single long pause does not reduce the time slices to their minimum", () =>
  Effect.gen(function*() {
    const { iterate } = setUp(50)
    yield* iterate()
    assert.lengthOf(yield* iterate(), 15)
  }))

it.effect("Other work on the event loop does not shorten a time slice", () =>
  Effect.gen(function*() {
    assert.lengthOf(yield* setUp(0.1).settledSlice(100), 34)
  }))

it.effect("On a slow machine, a full time slice of renewals precedes a burst, and a probe does not wait", () =>
  Effect.gen(function*() {
    const { iterate, offer, settledSlice } = setUp(50)
    yield* settledSlice()
    for (let count = 0; count < 100; count++) offer("renewal", { line: renew })
    assert.isTrue(offer("probe", { line: "GET /healthz" }))
    assert.deepStrictEqual(yield* iterate(), [...Array<string>(34).fill("renewal"), "burst"])
  }))

it.effect.each([
  { remoteAddress: "192.0.2.2" },
  { header: "User-Agent: other" },
  { header: "User-Agent: burst\r\nAuthorization: Bearer other" }
])("The acquire of another client waits for only one request of a burst: %j", (client) =>
  Effect.gen(function*() {
    const { iterate, offer } = setUp(0.1)
    offer("other", client)
    assert.strictEqual((yield* iterate()).indexOf("other"), 1)
  }))

it.effect("A postponed request counts as unread from its arrival until it is admitted", () =>
  Effect.gen(function*() {
    const { iterate, offer, unread } = setUp(0)
    yield* iterate(7)
    offer("late")
    assert.deepStrictEqual([...unread.values()], [...Array<number>(3_000 - 2 * 34).fill(0), 7])
  }))

it.effect("New connections postpone a time slice, up to a limit", () =>
  Effect.gen(function*() {
    const { iterate, pacer } = setUp(0.1)
    const accept = Effect.andThen(Effect.sync(() => pacer.connectionAccepted()), iterate())
    assert.isEmpty((yield* Effect.replicateEffect(accept, acceptsPerSliceMax)).flat())
    assert.lengthOf(yield* accept, 34)
  }))
