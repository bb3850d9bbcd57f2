/** An election's observer whose watch has missed events. */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { WatchEvent } from "../../src/api/Events.ts"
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
