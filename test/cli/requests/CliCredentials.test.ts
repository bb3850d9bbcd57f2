/**
 * Reading an access key from a file, in the encodings that shells write.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as AccessKeyFormat from "../../../src/access/AccessKeyFormat.ts"
import { credentialsFromEnv } from "../../../src/cli/requests/CliCredentials.ts"
import { tempDir } from "../../support/TempDir.ts"

const key = AccessKeyFormat.format(AccessKeyFormat.make(new Uint8Array(16).fill(7), null))

it.effect("an access key file must be UTF-8, with or without a byte order mark and CRLF", () =>
  Effect.gen(function*() {
    const file = join(yield* tempDir, "worker.key")
    for (const content of [`${key}\n`, `\ufeff${key}\r\n`]) {
      writeFileSync(file, content)
      const [credentials] = yield* credentialsFromEnv({ HOLDFAST_KEY_FILE: file })
      assert.strictEqual(credentials?.key, key)
    }
    writeFileSync(file, `\ufeff${key}\r\n`, "utf16le")
    const { message } = yield* Effect.flip(credentialsFromEnv({ HOLDFAST_KEY_FILE: file }))
    assert.strictEqual(message, `${file} is not in UTF-8: save it in UTF-8`)
  }))
