/**
 * A client of promises in a program without Effect: fake timers do not stop it, and its warnings are the process's.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import { defaultEnvironment } from "../../src/client/promise/Environment.ts"
import { createClient } from "../../src/promise.ts"
import { freePorts } from "../e2e/harness/FreePorts.ts"

describe("A client of promises", () => {
  afterEach(() => void vi.useRealTimers())

  it("goes on by the real timers while a test has fake ones", async () => {
    const [port] = await Effect.runPromise(freePorts(1))
    vi.useFakeTimers()
    await using client = await createClient({ nodes: [`127.0.0.1:${port}`] })
    const error: unknown = await client.acquire("a", { wait: 1000 }).catch((error: unknown) => error)
    assert.match(String(error), /no node responded in time at .* \(connection refused\)/)
  })

  it("warns by a warning of the process", async () => {
    const warned = once(process, "warning")
    await Effect.runPromiseWith(defaultEnvironment)(Effect.logWarning("no node answers"))
    const [{ message, name }] = await warned as [Error]
    assert.deepStrictEqual([name, message], ["HoldfastWarning", "no node answers"])
  })
})
