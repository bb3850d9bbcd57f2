/**
 * The identity of the remote side of a connection.
 */
import { assert, it } from "@effect/vitest"
import { plainHost } from "../../src/net/TlsIdentity.ts"

it("plainHost removes the IPv4-mapped prefix and leaves other addresses unchanged", () => {
  assert.deepStrictEqual(["::ffff:10.0.0.1", "10.0.0.1", "::ffff:1", "fd00::1"].map(plainHost), [
    "10.0.0.1",
    "10.0.0.1",
    "::ffff:1",
    "fd00::1"
  ])
})
