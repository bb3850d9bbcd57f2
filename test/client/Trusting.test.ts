/**
 * Whom a client trusts with its key: the cluster that the key names, and whoever an authority vouches for that the
 * program or its surroundings name. Nobody else.
 */
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/NewKey.ts"
import type { Credentials } from "../../src/client/transport/Credentials.ts"
import { withTrustRoots } from "../../src/client/transport/TrustRoots.ts"
import { directory } from "../cli/support/Directory.ts"

const { certificate: authority } = newKey([])
const pinned: Credentials = { pin: "ab", key: "hfk_", own: null }
const unpinned: Credentials = { ...pinned, pin: null }

const withFile = (proof: Credentials, file: string, ca?: string) =>
  Effect.provideService(
    withTrustRoots(proof, ca),
    ConfigProvider.ConfigProvider,
    ConfigProvider.fromUnknown({ HOLDFAST_CA_FILE: file })
  )

describe("A client with a key", () => {
  it.effect("trusts the pin alone, and authorities if they are named", () =>
    Effect.gen(function*() {
      const file = join(yield* directory, "ca.pem")
      writeFileSync(file, authority)
      assert.deepStrictEqual(yield* withFile(pinned, ""), [pinned])
      assert.deepStrictEqual(yield* withFile(pinned, file), [pinned, { ...unpinned, ca: authority }])
      assert.deepStrictEqual(yield* withFile(pinned, file, "default"), [pinned, unpinned])
      assert.deepStrictEqual(yield* withFile(unpinned, file, "other"), [{ ...unpinned, ca: "other" }])
    }))

  it.effect("does not trust everybody because a file is empty or missing", () =>
    Effect.gen(function*() {
      const file = join(yield* directory, "empty.pem")
      writeFileSync(file, "")
      const why = "HOLDFAST_CA_FILE names a file without a certificate in PEM"
      assert.strictEqual((yield* Effect.flip(withFile(unpinned, file))).message, why)
      assert.deepStrictEqual(yield* withFile(pinned, file), [{ ...pinned, besides: why }])
      assert.match((yield* Effect.flip(withFile(unpinned, `${file}x`))).message, /^HOLDFAST_CA_FILE cannot be read: /)
    }))
})
