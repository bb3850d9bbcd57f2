/** Tests the bodies of forwarded commands and their responses. */
import { assert, describe, it } from "@effect/vitest"
import { ByteWriter } from "../../../src/data/ByteWriter.ts"
import { plain } from "../../../src/lock/AcquireParams.ts"
import { FencingToken, LockName, RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Acquire, LockCommand } from "../../../src/lock/LockCommand.ts"
import { type Granted, LockReply } from "../../../src/lock/LockReply.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { writeCommands } from "../../../src/node/codec/CommandBytes.ts"
import * as Forwarded from "../../../src/node/codec/Forwarded.ts"

const [request, session, lock] = [RequestId.make("n1/3f9a/1"), SessionHash.make("1".repeat(43)), LockName.make("a/é")]
const token = FencingToken.make(2 ** 40)

const acquire: Acquire = { _tag: "Acquire", request, lock, session, owner: "w", params: plain, waitMs: 0, seq: 1 }
const granted: Granted = { _tag: "Granted", mode: "exclusive", owner: "é", token, ttlMs: 15_000, expiresInMs: 0.5 }

const commands: ReadonlyArray<LockCommand> = [
  acquire,
  { ...acquire, params: { ...plain, mode: "shared", value: "é" }, implicitSession: { ttlMs: Infinity, label: "" } },
  { ...acquire, params: { ...plain, takeBackMs: 1 }, mayEnd: ["a/*"] },
  { ...acquire, implicitSession: { ttlMs: 1_000, label: "", account: "ops" } },
  { _tag: "Release", request, lock, session, token },
  { _tag: "RenewSession", request, session },
  { _tag: "RenewSession", request, session, account: "ops", ttlMs: 1_000 }
]

const replies: ReadonlyArray<LockReply> = [
  granted,
  { ...granted, mode: "shared", holdEndsInMs: 0 },
  { _tag: "SessionRenewed", ttlMs: 15_000, expiresInMs: 14_999 },
  { _tag: "Released", ended: true },
  { _tag: "Released", ended: false }
]

describe("a forwarded command", () => {
  it.each(commands)("a frequent $_tag survives a round trip in the compact layout", (command) => {
    const bytes = Forwarded.encodeCommand(command)
    assert.strictEqual(bytes[0], 0)
    assert.deepStrictEqual(Forwarded.decodeCommand(bytes), command)
  })

  it.each<readonly [string, ReadonlyArray<LockCommand>]>([
    ["no command", []],
    ["two commands", [acquire, acquire]],
    ["a command that the Schema of the layout lacks", [{ _tag: "EndSession", request, session }]]
  ])("a compact body with %s is rejected", (_, invalid) => {
    const writer = new ByteWriter()
    writer.byte(0)
    writeCommands(writer, invalid)
    assert.throws(() => Forwarded.decodeCommand(writer.take()), "invalid forwarded command")
  })
})

describe("the response to a forwarded command", () => {
  it.each(replies)("a frequent $_tag survives a round trip in the compact layout", (reply) => {
    const bytes = Forwarded.encodeOutcome(reply)
    assert.deepStrictEqual(Forwarded.decodeOutcome(bytes), reply)
    assert.strictEqual(bytes[0], 0)
  })

  it.each<LockReply>([
    { ...granted, expires: "never" },
    { _tag: "SessionRenewed", ttlMs: 1, expiresInMs: 1, expires: "never" },
    { _tag: "SessionRenewed", ttlMs: 1, expiresInMs: 1, notices: [{ lock, token, endsInMs: 1, by: "ops" }] },
    { _tag: "Released" },
    { _tag: "Released", ended: true, completed: true }
  ])("a $_tag that the compact layout cannot represent is schema-encoded", (reply) => {
    assert.deepStrictEqual(Forwarded.encodeOutcome(reply), Codec.outcome.encode(reply))
  })

  it("the compact layout covers every field of its replies, so that a new field is not dropped silently", () => {
    const { Granted, Released, SessionRenewed } = LockReply.cases
    assert.deepStrictEqual([Granted, SessionRenewed, Released].map(({ fields }) => Object.keys(fields).join(" ")), [
      "_tag mode owner token ttlMs expiresInMs expires holdEndsInMs",
      "_tag ttlMs expiresInMs expires notices",
      "_tag ended completed"
    ])
  })

  it("a truncated, overlong or unknown compact reply is rejected", () => {
    const bytes = Forwarded.encodeOutcome(granted)
    for (let end = 0; end < bytes.length; end++) assert.throws(() => Forwarded.decodeOutcome(bytes.subarray(0, end)))
    assert.throws(() => Forwarded.decodeOutcome(Uint8Array.of(...bytes, 0)), "invalid forwarded reply")
    assert.throws(() => Forwarded.decodeOutcome(Uint8Array.of(0, 99)), "unknown reply kind")
  })
})
