/**
 * Starts the TypeScript load generator. It loads the bundle that the package ships, because the sources need more CPU
 * time than a user's program would.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { writeLibrary } from "../../../scripts/build/bundles.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import * as Child from "../../lib/Child.ts"

export const start = Effect.fnUntraced(
  function*(addresses: ReadonlyArray<string>, env?: Readonly<Record<string, string>>) {
    const dist = yield* tempDir
    yield* Effect.promise(() => writeLibrary(dist))
    const library = join(dist, "effect/own/promise.js")
    return yield* Child.make(new URL("main.ts", import.meta.url), [library, ...addresses], env)
  }
)
