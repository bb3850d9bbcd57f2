/** Clients that cancel each call immediately, and clients that start very many calls at once. */
import { assert, it, layer } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilTrue } from "../../support/Until.ts"
import { open as openSocket } from "../http/RawHttp.ts"
import { open } from "./support/RawEtcd.ts"

const range = "/etcdserverpb.KV/Range"

const frame = (type: number, flags: number, stream: number, body: Uint8Array): Buffer => {
  const head = Buffer.alloc(9)
  head.writeUIntBE(body.length, 0, 3)
  head.writeUIntBE(type << 8 | flags, 3, 2)
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, body])
}

const hello = Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(4, 0, 0, Buffer.alloc(0))])

/** HPACK: a literal field without indexing. */
const field = (name: string, value: string) =>
  Buffer.concat(
    [name, value].map((text, at) => Buffer.from([...at === 0 ? [0] : [], text.length, ...Buffer.from(text)]))
  )

/** `:method: POST` and `:scheme: http` are in the static table. */
const headers = Buffer.concat([
  Buffer.from([0x83, 0x86]),
  field(":authority", "x"),
  field(":path", range),
  field("content-type", "application/grpc")
])

const call = (stream: number) =>
  Buffer.concat([frame(1, 4, stream, headers), frame(0, 1, stream, Buffer.from([0, 0, 0, 0, 3, 10, 1, 97]))])

const reset = (stream: number) => frame(3, 0, stream, Buffer.from([0, 0, 0, 8]))

const portOf = (address: string): number => Number(address.split(":")[1])

/** A crash of the node would end the test process. */
it.live("A node with a cluster key survives a client that cancels more calls than HTTP/2 allows", () =>
  Effect.gen(function*() {
    const clusterKeyFile = join(yield* tempDir, "cluster.pem")
    writeFileSync(clusterKeyFile, format([newKey([])]))
    const { etcd } = yield* RealNode.start(yield* tempDir, { clusterKeyFile })
    const socket = (yield* openSocket(portOf(etcd))).resume()
    const ids = Array.from({ length: 3_000 }, (_, at) => 2 * at + 1)
    socket.write(Buffer.concat([hello, ...ids.flatMap((id) => [call(id), reset(id)])]))
    yield* untilTrue(() => socket.closed)
    const client = yield* open(etcd)
    const { message, status } = yield* client.call(
      range,
      Messages.RangeRequest,
      { key: Buffer.from("a") },
      Messages.RangeResponse
    )
    assert.strictEqual(status, statuses.unauthenticated)
    assert.include(message, "set the user and password, as in --user NAME:KEY")
  }))

layer(RealNode.layer, { excludeTestServices: true })("A node", (it) => {
  it.effect("the etcd port responds to all 1,000 calls that a client starts at once", () =>
    Effect.gen(function*() {
      const { etcd } = yield* RealNode.RealNode
      const socket = yield* openSocket(portOf(etcd))
      let received = Buffer.alloc(0)
      socket.on("data", (bytes: Buffer) => received = Buffer.concat([received, bytes]))
      socket.write(Buffer.concat([hello, ...Array.from({ length: 1_000 }, (_, at) => call(2 * at + 1))]))
      yield* untilTrue(() => endedIn(received) >= 1_000)
      assert.strictEqual(endedIn(received), 1_000)
    }))
})

/** How many streams the node has ended. */
const endedIn = (bytes: Buffer): number => {
  let count = 0
  for (let at = 0; at + 9 <= bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    const [type = 0, flags = 0] = bytes.subarray(at + 3)
    if (type <= 1 && (flags & 1) === 1) count += 1
  }
  return count
}
