/** PEM files as editors save them. */
import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { pemOf } from "../../src/config/ConfigFile.ts"
import { parse } from "../../src/net/ClusterKeyFile.ts"

const { certificate, pin, privateKey } = newKey([])

for (const encoding of ["utf8", "utf16le"] as const) {
  it.each(["\n", "\r\n", "\r"])(`a cluster key in ${encoding} with the line ending %j is read`, (ending) => {
    const bytes = Buffer.from(`\uFEFF${privateKey}${certificate}`.replaceAll("\n", ending), encoding)
    assert.strictEqual(Result.getOrThrow(parse(pemOf(bytes)))[0]!.pin, pin)
  })
}
