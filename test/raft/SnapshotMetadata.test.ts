/**
 * Snapshot metadata must be complete, because the entries that the snapshot replaces are gone.
 */
import { assert, describe, it } from "@effect/vitest"
import { Option, Schema } from "effect"
import { Snapshot } from "../../src/raft/SnapshotMetadata.ts"

const json = Schema.toCodecJson(Snapshot)
const decode = Schema.decodeUnknownOption(json)

const metadata = {
  index: 9,
  term: 3,
  time: 40,
  configIndex: 1,
  membership: { clusterId: "c", members: [{ nodeId: "n1", raft: "127.0.0.1:9081", voter: true, storeId: null }] }
}

describe("Snapshot metadata", () => {
  it("snapshot metadata survives a JSON round trip", () => {
    const snapshot = Option.getOrThrow(decode(metadata))
    assert.deepStrictEqual(JSON.parse(JSON.stringify(Schema.encodeSync(json)(snapshot))), metadata)
  })

  for (const field of Object.keys(metadata)) {
    it(`snapshot metadata is invalid without its ${field}`, () => {
      assert.isTrue(Option.isNone(decode({ ...metadata, [field]: undefined })))
    })
  }
})
