/**
 * A client sends its key only to the cluster that the key pins, or to a server certified by a CA that the program or
 * its environment specifies.
 */
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import type { Credentials } from "../../src/client/transport/Credentials.ts"
import { withTrustRoots } from "../../src/client/transport/TrustRoots.ts"
import { tempDir } from "../support/TempDir.ts"

const { certificate: authority } = newKey([])
const pinned: Credentials = { pin: "ab", key: "hfk_", own: null }
const unpinned: Credentials = { ...pinned, pin: null }

const withFile = (credentials: Credentials, file: string, ca?: string) =>
  Effect.provideService(
    withTrustRoots(credentials, ca),
    ConfigProvider.ConfigProvider,
    ConfigProvider.fromUnknown({ HOLDFAST_CA_FILE: file })
  )

describe("A client with a key", () => {
  it.effect("a client trusts the pinned cluster key and the configured CAs, and nothing else", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "ca.pem")
      writeFileSync(file, authority)
      assert.deepStrictEqual(yield* withFile(pinned, ""), [pinned])
      assert.deepStrictEqual(yield* withFile(pinned, file), [pinned, { ...unpinned, ca: authority }])
      assert.deepStrictEqual(yield* withFile(pinned, file, "default"), [pinned, unpinned])
      assert.deepStrictEqual(yield* withFile(unpinned, file, "other"), [{ ...unpinned, ca: "other" }])
    }))

  it.effect("a client trusts no additional CA if the CA file is empty or missing", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "empty.pem")
      writeFileSync(file, "")
      const why = "HOLDFAST_CA_FILE names a file that contains no PEM certificate"
      assert.strictEqual((yield* Effect.flip(withFile(unpinned, file))).message, why)
      assert.deepStrictEqual(yield* withFile(pinned, file), [{ ...pinned, hint: why }])
      assert.match((yield* Effect.flip(withFile(unpinned, `${file}x`))).message, /^HOLDFAST_CA_FILE cannot be read: /)
    }))
})
