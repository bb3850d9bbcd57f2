/** The default of the `connectionsMax` setting. */
import { assert, it } from "@effect/vitest"
import { limitFor } from "../../../src/cli/daemon/ConnectionLimit.ts"

const files = (soft: number) =>
  `Max processes   63000   63000   processes\nMax open files   ${soft}   2000000   files\n`

it.each([
  ["a small heap", 512, files(1_000_000), 10_000],
  ["a large heap", 8_192, files(1_000_000), 32_768],
  ["fewer files than the heap allows", 8_192, files(81_024), 20_000],
  ["very few files", 8_192, files(1_024), 10_000],
  ["an unknown limit on files", 8_192, "", 10_000]
])(
  "the connection limit follows the scarcer resource, and is at least 10,000: %s",
  (_, megabytes, limits, expected) => assert.strictEqual(limitFor(megabytes * 2 ** 20, limits, 4), expected)
)
