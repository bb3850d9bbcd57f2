/**
 * The promise client in a program without Effect: fake timers do not stop the client, and its warnings are process
 * warnings.
 */
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import { defaultEnvironment } from "../../src/client/promise/Environment.ts"
import { createClient } from "../../src/promise.ts"
import { freePorts } from "../support/FreePorts.ts"

describe("The promise client", () => {
  afterEach(() => void vi.useRealTimers())

  it("the promise client keeps using the real timers when a test installs fake ones", async () => {
    const [port] = await Effect.runPromise(freePorts(1))
    vi.useFakeTimers()
    await using client = await createClient({ nodes: [`127.0.0.1:${port}`] })
    const error: unknown = await client.acquire("a", { wait: 1000 }).catch((error: unknown) => error)
    assert.match(String(error), /no node responded in time at .* \(connection refused\)/)
  })

  it("the promise client logs only warnings as process warnings", async () => {
    const warned = once(process, "warning")
    await Effect.runPromiseWith(defaultEnvironment)(Effect.logInfo("connected"))
    await Effect.runPromiseWith(defaultEnvironment)(Effect.logWarning("no node is reachable"))
    const [{ message, name }] = await warned as [Error]
    assert.deepStrictEqual([name, message], ["HoldfastWarning", "no node is reachable"])
  })
})
