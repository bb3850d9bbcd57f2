/** An election's observer whose watch has missed events, or whose reads fail. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import type { WatchEvent } from "../../src/api/Events.ts"
import { Forbidden, NoLeader } from "../../src/api/Problems.ts"
import { type AskError, Unavailable } from "../../src/client/ClientErrors.ts"
import { observe } from "../../src/client/Election.ts"
import type { Client } from "../../src/client/engine/Client.ts"

it.effect("an observer reads the leader again after a gap, and reports the leader that was elected meanwhile", () =>
  Effect.gen(function*() {
    const events: ReadonlyArray<WatchEvent> = [
      { id: "1.0", event: "at", data: {} },
      { id: "9.0", event: "gap", data: { after: "1.0", reason: "unknown" } }
    ]
    const leaders = [{ label: "ann", token: 1, value: "a" }, { label: "bob", token: 2, value: "b" }]
    const reads = leaders.values()
    const client = {
      watch: () => Stream.fromIterable(events),
      get: () => Effect.sync(() => ({ holders: [reads.next().value] }))
    } as unknown as Client["Service"]
    assert.deepStrictEqual(yield* Stream.runCollect(observe(client, "election")), leaders)
  }))

/** Observes two events. Each read returns the next token or error. Returns the tokens and the final error's tag. */
const observeReads = Effect.fnUntraced(function*(reads: Array<number | AskError>, isClosed = false) {
  const at: WatchEvent = { id: "1.0", event: "at", data: {} }
  const read = Effect.suspend(() => {
    const next = reads.shift()!
    return typeof next === "number" ? Effect.succeed({ holders: [{ token: next }] }) : Effect.fail(next)
  })
  const client = { watch: () => Stream.make(at, at), get: () => read, isClosed: () => isClosed }
  const observing = yield* observe(client as unknown as Client["Service"], "election").pipe(
    Stream.map((leader) => leader?.token),
    Stream.catch(({ _tag }) => Stream.make(_tag)),
    Stream.runCollect,
    Effect.forkChild
  )
  yield* TestClock.adjust("1 second")
  return yield* Fiber.join(observing)
})

const unavailable = new Unavailable({ message: "no node responded" })

it.effect("an observer retries transient errors after its first result", () =>
  Effect.map(observeReads([1, new NoLeader({}), unavailable, 2]), (seen) => assert.deepStrictEqual(seen, [1, 2])))

it.effect("an observer fails if its first read fails, its permission is removed, or its client is closed", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* observeReads([unavailable, 1, 2]), ["Unavailable"])
    assert.deepStrictEqual(yield* observeReads([1, new Forbidden({ detail: "no" }), 2]), [1, "Forbidden"])
    assert.deepStrictEqual(yield* observeReads([1, unavailable, 2], true), [1, "Unavailable"])
  }))
