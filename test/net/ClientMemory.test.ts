/** Which connections the memory budget for clients closes. */
import { assert, it } from "@effect/vitest"
import { Socket } from "node:net"
import { ClientMemory, ConnectionBuffers } from "../../src/net/ClientMemory.ts"

const kib = 1_024

const connect = (memory: ClientMemory) => {
  const [net, output] = [new Socket(), { bytes: 0 }]
  const buffers = new ConnectionBuffers(memory, net, () => output.bytes)
  const write = (bytes: number) => {
    output.bytes += bytes
    buffers.changed()
  }
  return { net, buffers, output, write, receive: (bytes: number) => net.emit("data", Buffer.alloc(bytes)) }
}

it("a full budget closes the oldest large buffer, and no connection that has made progress", () => {
  const memory = new ClientMemory(1_000 * kib)
  const all = [connect(memory), connect(memory), connect(memory), connect(memory), connect(memory)] as const
  const [small, sender, reader, stalled, latest] = all
  small.receive(16 * kib)
  sender.receive(100 * kib)
  reader.write(100 * kib)
  stalled.receive(200 * kib)
  sender.buffers.consumed()
  sender.receive(100 * kib)
  reader.output.bytes = 0
  latest.write(150 * kib)
  assert.strictEqual(memory.evictions, 0)
  latest.write(51 * kib)
  assert.deepStrictEqual(all.map(({ net }) => net.destroyed), [false, false, false, true, false])
  assert.deepStrictEqual([memory.evictions, memory.totalBytes], [1, 2 * 301 * kib])
})

it("requests displace buffers down to a quarter of the budget, and only then is the budget full", () => {
  const memory = new ClientMemory(1_000 * kib)
  const [large, modest] = [connect(memory), connect(memory)]
  large.write(350 * kib)
  modest.write(100 * kib)
  memory.retain(749 * kib)
  assert.deepStrictEqual([large.net.destroyed, memory.isFull], [true, false])
  memory.retain(500 * kib)
  assert.deepStrictEqual([modest.net.destroyed, memory.isFull], [false, true])
})

it("a close frees the bodies of a connection once, even if their responses never report it", () => {
  const memory = new ClientMemory(1_000 * kib)
  const { buffers, net } = connect(memory)
  for (const bytes of [100, 200]) buffers.retain(bytes)
  assert.strictEqual(memory.totalBytes, 300)
  net.destroy().emit("close")
  buffers.release(100)
  buffers.retain(400)
  assert.strictEqual(memory.totalBytes, 0)
})
