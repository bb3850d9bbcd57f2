/**
 * Watch events are encoded once for all RPC clients that receive them, into the same bytes as without the cache.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { RpcSchema, RpcSerialization } from "effect/rpc"
import type { WatchEvent } from "../../../src/api/Events.ts"
import { NodeRpcs } from "../../../src/api/rpc/NodeRpcs.ts"
import { shareEventEncoding } from "../../../src/ports/rpc/RpcListener.ts"

it.effect("a list of events is encoded once for 100 clients", () =>
  Effect.gen(function*() {
    const { codecFor } = yield* RpcSerialization.RpcSerialization
    // Derives the Schema in the same way as `effect/rpc`.
    const stream = NodeRpcs.requests.get("watch")?.successSchema
    if (stream === undefined || !RpcSchema.isStreamSchema(stream)) return assert.fail("watch is not a streaming RPC")
    const schema = Schema.NonEmptyArray(stream.success as typeof WatchEvent)
    let reads = 0
    const event = {
      event: "at" as const,
      data: {},
      get id() {
        reads += 1
        return "10.1"
      }
    }
    const list = [event] as const
    const expected = yield* Schema.encodeEffect(codecFor(schema))(list)
    const readsForOne = reads
    const encode = Schema.encodeEffect(shareEventEncoding(codecFor)(schema))
    for (let client = 0; client < 100; client++) assert.deepStrictEqual(yield* encode(list), expected)
    assert.isAbove(readsForOne, 0)
    assert.strictEqual(reads, 2 * readsForOne)
  }).pipe(Effect.provide(RpcSerialization.layerSchemaBinary())))
