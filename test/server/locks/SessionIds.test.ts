/** Session IDs must be safe in command lines, URLs and configuration files. */
import { assert, describe, it } from "@effect/vitest"
import { Redacted } from "effect"
import { SecureRandom } from "effect/crypto"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { makeNewSession } from "../../../src/server/locks/SessionIds.ts"

const idOf = (...first: ReadonlyArray<number>) => {
  const random = SecureRandom.make((size) => Uint8Array.from({ length: size }, (_, at) => first[at] ?? 0))
  return Redacted.value(makeNewSession({ access: () => new AccessTable() }, random)(noCredentials).id)
}

describe("A session ID", () => {
  it("a session ID always starts with a letter, so that it is never parsed as a flag", () => {
    for (let byte = 0; byte < 256; byte++) assert.match(idOf(byte), /^[A-Za-z][\w-]{21}$/)
  })

  it("a session ID depends on all 128 random bits", () => {
    const ids = new Set([idOf()])
    for (let bit = 0; bit < 128; bit++) ids.add(idOf(...Array.from({ length: bit >> 3 }, () => 0), 1 << (bit & 7)))
    assert.strictEqual(ids.size, 129)
  })
})
