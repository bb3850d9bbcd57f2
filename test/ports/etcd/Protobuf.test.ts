/** Seeded properties of the Protocol Buffers codec and of key ranges, and the request fields against etcd's. */
import { assert, describe, it } from "@effect/vitest"
import { isUtf8 } from "node:buffer"
import { readFileSync } from "node:fs"
import { contains } from "../../../src/lock/keys/LocksAsEtcdKeys.ts"
import {
  bytes,
  int,
  MalformedMessage,
  message,
  type MessageType,
  nested
} from "../../../src/ports/etcd/grpc/Protobuf.ts"
import { prefixOf, queueLockOf, rangeOf } from "../../../src/ports/etcd/KeyRanges.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { file, has } from "../../support/Prerequisite.ts"

const bytesOf = (rng: Rng, lengthMax: number): Buffer =>
  Buffer.from(Array.from({ length: rng.between(0, lengthMax) }, () => rng.between(0, 255)))

const int64Of = (rng: Rng): bigint =>
  BigInt.asIntN(64, BigInt(rng.pick([-1, 1])) * (1n << BigInt(rng.between(0, 63))) + BigInt(rng.between(-1, 1)))

const txnOf = (rng: Rng) => {
  const some = <A>(make: () => A) => Array.from({ length: rng.between(0, 3) }, make)
  const range = () => ({
    key: bytesOf(rng, 200),
    limit: rng.between(-1, 2 ** 40),
    revision: int64Of(rng),
    keysOnly: rng.chance(0.5)
  })
  const put = () => ({ key: bytesOf(rng, 8), value: bytesOf(rng, 300), lease: int64Of(rng) })
  return {
    compare: some(() => ({ key: bytesOf(rng, 8), rangeEnd: bytesOf(rng, 8), lease: int64Of(rng) })),
    success: some(() => ({ range: range() })),
    failure: some(() => ({ put: put() }))
  }
}

describe("The Protocol Buffers codec", () => {
  it("an encoded message round-trips, even with unknown fields of every wire type", () => {
    const unknown = Buffer.from([0x78, 0x80, 1, 0x79, ...Buffer.alloc(8), 0x7a, 1, 0, 0x7d, ...Buffer.alloc(4)])
    for (let seed = 0; seed < 500; seed++) {
      const txn = txnOf(new Rng(seed))
      const decoded = Messages.TxnRequest.decode(Buffer.concat([unknown, Messages.TxnRequest.encode(txn), unknown]))
      assert.deepStrictEqual([decoded.compare.length, decoded.success.length], [txn.compare.length, txn.success.length])
      txn.compare.forEach((compare, at) => assert.deepInclude(decoded.compare[at], compare))
      txn.success.forEach(({ range }, at) => assert.deepInclude(decoded.success[at]!.range, range))
      txn.failure.forEach(({ put }, at) => assert.deepInclude(decoded.failure[at]!.put, put))
    }
  })

  it("a nested message is encoded like a field of its bytes, whatever the size of its length", () => {
    const inner = message({ value: bytes(1) })
    const inPlace = message({ inner: nested(1, inner), after: int(2) })
    const copied = message({ inner: bytes(1), after: int(2) })
    for (const boundary of [2 ** 7, 2 ** 8, 2 ** 14, 2 ** 21]) {
      for (let length = boundary - 12; length <= boundary; length++) {
        const value = { value: Buffer.alloc(length, "abc") }
        const expected = copied.encode({ inner: inner.encode(value), after: 1 })
        assert.isTrue(inPlace.encode({ inner: value, after: 1 }).equals(expected), `${length} bytes`)
      }
    }
  })

  it("decoding mutated bytes either returns a stable value or throws MalformedMessage", () => {
    const outcomes = new Set<string>()
    for (let seed = 0; seed < 5_000; seed++) {
      const rng = new Rng(seed)
      const valid = Messages.TxnRequest.encode(txnOf(rng))
      const at = rng.between(0, valid.length)
      const mutated = Buffer.concat([valid.subarray(0, at), bytesOf(rng, 12), valid.subarray(at + rng.between(0, 12))])
      for (const type of [Messages.TxnRequest, Messages.WatchRequest] as ReadonlyArray<MessageType<unknown, never>>) {
        try {
          const once = type.make(type.decode(mutated) as never)
          assert.deepStrictEqual(type.make(once as never), once)
          outcomes.add("decoded")
        } catch (error) {
          if (!(error instanceof MalformedMessage)) throw error
          outcomes.add("malformed")
        }
      }
    }
    assert.sameMembers([...outcomes], ["decoded", "malformed"])
  })

  it("the decoder accepts packed and unpacked repeated numbers, and keeps the last field of a oneof", () => {
    assert.deepStrictEqual(Messages.WatchCreateRequest.decode(Buffer.from([0x28, 1, 0x2a, 2, 0, 1])).filters, [1, 0, 1])
    assert.deepInclude(Messages.Compare.decode(Buffer.from([0x20, 3, 0x28, 4])), { version: 0, createRevision: 4n })
  })
})

describe("Key ranges", () => {
  it("a byte range converted to strings contains the same keys, and all of them share its prefix", () => {
    const pieces = ["", "a", "/", "0", "\u007f", "ÿ", "\ud7ff", "\ue000", "\uffff", "\u{10000}", "\u{10ffff}"]
    const rng = new Rng(1)
    const text = () => rng.pick(pieces) + rng.pick(pieces) + rng.pick(pieces)
    const bound = () => {
      const bytes = Buffer.from(`${text()}${rng.pick(pieces.slice(1))}`)
      bytes[rng.between(0, bytes.length - 1)]! += rng.pick([0, 1, 1, 64, 128])
      return bytes.subarray(0, rng.between(1, bytes.length))
    }
    let invalid = 0
    for (let count = 0; count < 3_000; count++) {
      const [start, end] = [bound(), bound()]
      const range = rangeOf(start, end)
      invalid += Number(!isUtf8(end))
      for (const key of Array.from({ length: 20 }, () => `${text()}a`)) {
        const bytes = Buffer.from(key)
        const isInside = start.compare(bytes) <= 0 && (end.toString("hex") === "00" || bytes.compare(end) < 0)
        assert.strictEqual(contains(range, key), isInside)
        assert.isTrue(!isInside || key.startsWith(prefixOf(range)))
      }
    }
    assert.isAbove(invalid, 500)
  })

  it("queueLockOf returns a lock only if the range is exactly the prefix of the lock name plus a slash", () => {
    const lockOf = (key: string, end: string) => queueLockOf(rangeOf(Buffer.from(key), Buffer.from(end)))
    assert.deepStrictEqual([lockOf("a/b/", "a/b0"), lockOf("a/b/\0", "a/b0")], ["a/b", "a/b"])
    for (const [key, end] of [["a/b", "a/c"], ["a/b/", "a/c0"], ["a/", "\0"], ["a/b/", "a/b1"]] as const) {
      assert.isNull(lockOf(key, end))
    }
  })
})

const sources = "/usr/share/gocode/src/go.etcd.io/etcd/etcdserver/"
const protoFiles = ["etcdserverpb/rpc", "api/v3lock/v3lockpb/v3lock", "api/v3election/v3electionpb/v3election"]

/** `Differential.slow.test.ts` and `MethodRoutes.test.ts` show that each decoded field is implemented or rejected. */
it("Every field of every supported request in etcd's .proto files is decoded", ({ skip }) => {
  skip(!has(file(sources)))
  const proto = protoFiles.map((file) => readFileSync(`${sources}${file}.proto`, "utf8")).join("").replaceAll(
    /\/\/.*/g,
    ""
  )
  const requests = {
    ...Object.fromEntries(
      Object.entries(Messages).filter(([name]) => /Request$|^(Compare|RequestOp|LeaderKey)$/.test(name))
    ),
    LeaseRevokeRequest: Messages.LeaseRequest,
    LeaseKeepAliveRequest: Messages.LeaseRequest,
    StatusRequest: Messages.Empty,
    WatchProgressRequest: Messages.Empty
  } as Readonly<Record<string, MessageType<unknown, never>>>
  const notIn34 = new Set(["LeaseRequest", "HealthCheckRequest", "MemberListRequest"])
  for (const [name, { numbers }] of Object.entries(requests).filter(([name]) => !notIn34.has(name))) {
    const body = new RegExp(`^message ${name} \\{\\n?(.*?)^\\}`, "ms").exec(proto)![1]!
    const declared = Array.from(
      body.matchAll(/^\s*(?:repeated )?[\w.]+ \w+ = (\d+);/gm),
      ([, number]) => Number(number)
    )
    assert.sameMembers(Object.values(numbers), declared, name)
  }
})
