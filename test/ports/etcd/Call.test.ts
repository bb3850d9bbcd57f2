/** The memory that a streaming call reserves while its client sends faster than the node reads. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import type { ServerHttp2Stream } from "node:http2"
import { PassThrough } from "node:stream"
import { Budget } from "../../../src/limiters/Budget.ts"
import { Pacer } from "../../../src/ports/CpuPacer.ts"
import { Call, framed, unreadBytesMax } from "../../../src/ports/etcd/grpc/Call.ts"

it.effect("A stream that is paused and resumed repeatedly reserves memory for only one pause at a time", () =>
  Effect.gen(function*() {
    const stream = new PassThrough()
    const call = new Call(stream as unknown as ServerHttp2Stream, {
      buffers: new Budget(2 * unreadBytesMax),
      messageBytesMax: 20_000,
      pacer: new Pacer((resume) => resume())
    })
    const read = yield* Stream.toPull(call.messages)
    const first = yield* Effect.forkChild(read, { startImmediately: true })
    stream.emit("data", framed(Buffer.alloc(1)))
    yield* Fiber.join(first)
    for (let count = 0; count < 3; count++) {
      stream.emit("data", framed(Buffer.alloc(20_000)))
      assert.isTrue(stream.isPaused())
      assert.deepStrictEqual((yield* read).map(({ length }) => length), [20_000])
      assert.isFalse(stream.isPaused())
    }
  }))
