/** A node closes the connection at a frame over 1 MiB, so the client must split its calls whatever makes them large. */
import { assert, it } from "@effect/vitest"
import { Array } from "effect"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import type { Operation } from "../../src/api/rpc/StreamProtocol.ts"
import { frameBytesMax } from "../../src/ports/rpc/RpcConnection.ts"
import { makeManualEngine } from "./ManualEngine.ts"

const text = "€".repeat(4_000)
const acquire = { _tag: "Acquire", id: 0, seq: 1, lock: "a", owner: "", waitMs: 1 } as const
const free = { _tag: "Free", id: 0, lock: "a", withinMs: 0, label: "", scope: "lock" } as const
const holding = Array.makeBy(32, (at) => ({ name: String(at).padEnd(256, "x"), token: at + 1 }))

it.each<readonly [string, Operation]>([
  ["acquires with long values", { ...acquire, value: text }],
  ["acquires that report many held locks", { ...acquire, holding }],
  ["force-releases with long reasons", { ...free, reason: text }],
  ["force-releases with long labels", { ...free, label: text }]
])("150 %s are sent once each, in order, in batches that fit in a frame", (_, operation) => {
  const { calls } = makeManualEngine()
  const options = { session: null, deadline: Infinity, isBlocking: false, settle: () => {} }
  const ids = Array.makeBy(150, () => calls.submit({ ...options, operation: (id) => ({ ...operation, id }) }).id)
  const batches = calls.takeBatches()
  for (const batch of batches) assert.isAtMost(BatchCodec.batch.encode(batch).length, frameBytesMax)
  assert.deepStrictEqual(batches.flat().flatMap(({ operations }) => operations.map(({ id }) => id)), ids)
})
