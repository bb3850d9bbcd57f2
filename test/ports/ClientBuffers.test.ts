/** Each port of a real node reports its clients' buffers to the memory budget, and frees them at a close. */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { createConnection } from "node:net"
import { framed, streamPreamble } from "../../src/api/rpc/Wire.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { tempDir } from "../support/TempDir.ts"
import { untilResult } from "../support/Until.ts"
import { connect } from "./http/streaming/RawWebSocket.ts"

const node = Layer.effect(RealNode.RealNode, Effect.flatMap(tempDir, (dir) => RealNode.start(dir, {}, 1e8)))

const usedBytes = Effect.gen(function*() {
  const { http } = yield* RealNode.RealNode
  const text = yield* Effect.promise(() => fetch(`http://${http}/metrics`).then((response) => response.text()))
  return Number(/^holdfast_client_memory_bytes (\d+)/m.exec(text)![1])
})

const assertCountedUntil = Effect.fnUntraced(function*(end: () => void) {
  yield* untilResult(usedBytes, (bytes) => bytes >= 100_000)
  end()
  yield* untilResult(usedBytes, (bytes) => bytes === 0)
})

const dial = (address: string) =>
  Effect.acquireRelease(
    Effect.sync(() => createConnection(Number(address.split(":")[1]), "127.0.0.1")),
    (net) => Effect.sync(() => net.destroy())
  )

layer(node, { excludeTestServices: true, timeout: 60_000 })("The memory for clients", (it) => {
  it.effect("an HTTP body counts until it is complete and has its response", () =>
    Effect.gen(function*() {
      const net = yield* dial((yield* RealNode.RealNode).http)
      net.write(`POST /v1/sessions HTTP/1.1\r\nhost: a\r\ncontent-length: 60001\r\n\r\n${"{".padEnd(60_000)}`)
      yield* assertCountedUntil(() => net.write("}"))
    }))

  it.effect("an incomplete RPC frame counts until its connection closes", () =>
    Effect.gen(function*() {
      const net = yield* dial((yield* RealNode.RealNode).rpc)
      net.write(streamPreamble(2))
      net.write(framed(new Uint8Array(200_000)).subarray(0, -1))
      yield* assertCountedUntil(() => net.destroy())
    }))

  it.effect("a stream's message counts until it is complete", () =>
    Effect.gen(function*() {
      const { socket } = yield* connect((yield* RealNode.RealNode).http)
      socket.send("[".padEnd(200_000), { fin: false })
      yield* assertCountedUntil(() => socket.send("]"))
      assert.strictEqual(socket.readyState, socket.OPEN)
    }))
})
