/**
 * A printed client error shows its class, its message, and the program's own call site.
 */
import { assert, describe, it } from "@effect/vitest"
import { inspect } from "node:util"
import { createClient, LockLost } from "../../src/promise.ts"

describe("A client error", () => {
  it("a printed client error shows its class, its message and the function that awaited the lock", async () => {
    await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
    const printReport = async (): Promise<void> => {
      await client.withLock("report", { ttl: "soon" as never }, () => {})
    }
    const shown = inspect(await printReport().catch((error: unknown) => error))
    assert.match(shown, /^InvalidRequest: `ttl` must be a duration/)
    assert.match(shown, / at (async )?printReport \(.*PrintedErrors\.test\.ts/)
    assert.include(shown, "field: 'ttl'")
  })

  it("a printed client error shows its class and message even if no promise was awaited", () => {
    assert.match(inspect(LockLost.of("report", 7, "expired")), /^LockLost: "report" is no longer held.*\n +at /)
  })
})
