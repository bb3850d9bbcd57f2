/** PEM files as editors save them. */
import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { decodeText } from "../../src/config/TextFile.ts"
import { parse } from "../../src/net/ClusterKeyFile.ts"

const { certificate, pin, privateKey } = newKey([])

it.each(["\n", "\r\n"])("a cluster key with a byte order mark and the line ending %j is read", (ending) => {
  const bytes = Buffer.from(`\uFEFF${privateKey}${certificate}`.replaceAll("\n", ending))
  assert.strictEqual(Result.getOrThrow(Result.flatMap(decodeText(bytes), parse))[0]!.pin, pin)
})

it("a cluster key in UTF-16 is rejected with the advice to save it in UTF-8", () => {
  const bytes = Buffer.from(`\uFEFF${privateKey}${certificate}`, "utf16le")
  assert.deepStrictEqual(decodeText(bytes), Result.fail("is not in UTF-8: save it in UTF-8"))
})
