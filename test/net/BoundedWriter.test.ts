/** The writer for clients that may stop reading, on a stream that completes its writes only when the test reads. */
import { assert, describe, it } from "@effect/vitest"
import type { Socket } from "node:net"
import { Writable } from "node:stream"
import { BoundedWriter } from "../../src/net/BoundedWriter.ts"

const make = (unreadBytesMax: number) => {
  const received: Array<Buffer> = []
  const pending: Array<() => void> = []
  const net = new Writable({
    write: (chunk: Buffer, _, done) => {
      received.push(chunk)
      pending.push(done)
    }
  })
  const read = () => {
    while (pending.length > 0) pending.shift()!()
    return Buffer.concat(received)
  }
  return { net, read, received, writer: new BoundedWriter(net as Socket, unreadBytesMax) }
}

const frames = (count: number) => Array.from({ length: count }, (_, at) => Buffer.from(`${at},`))

describe("BoundedWriter", () => {
  it("small writes to a client that does not read are queued in few chunks, and arrive in order", () => {
    const { read, received, writer } = make(1_000_000)
    const all = [...frames(50_000), Buffer.alloc(200_000, 1), ...frames(10)]
    for (const frame of all) writer.write(frame)
    assert.isTrue(read().equals(Buffer.concat(all)))
    assert.isBelow(received.length, 100)
  })

  it("the backlog counts toward the limit, beyond which the socket is destroyed", () => {
    const { net, writer } = make(4_000)
    for (let count = 0; count < 1_000; count++) writer.write("ping")
    assert.isFalse(net.destroyed)
    writer.write("!")
    assert.isTrue(net.destroyed)
  })

  it("a socket that is ended after a flush delivers the backlog", () => {
    const { net, read, writer } = make(1_000_000)
    for (const frame of frames(1_000)) writer.write(frame)
    writer.flush()
    net.end()
    assert.isTrue(read().equals(Buffer.concat(frames(1_000))))
  })
})
