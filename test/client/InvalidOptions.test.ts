/**
 * Options that no node accepts, over RPC and HTTP: the client rejects them by name, and its other requests are
 * unaffected.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { type Client, createClient, InvalidRequest } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { optionsFor, transports } from "./Transports.ts"

/** Waits for the next renewal of the holder's session. */
const untilRenewed = async (client: Client, name: string, leftBefore = Infinity): Promise<void> => {
  const [holder] = (await client.get(name)).holders
  if (holder!.expiresInMs > leftBefore) return undefined
  await new Promise((resolve) => setTimeout(resolve, 20))
  return untilRenewed(client, name, holder!.expiresInMs)
}

const long = "x".repeat(2_000_000)

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A client", (it) => {
  for (const transport of transports) {
    it.effect(`a client rejects invalid options over ${transport}, and keeps its locks`, () =>
      Effect.flatMap(RealNode.RealNode, (node) =>
        Effect.promise(async () => {
          await using client = await createClient({ ...optionsFor(transport, node), ttl: "4 seconds" })
          const name = `wrong/${transport}`
          await using lock = await client.acquire(name)
          const invalid: ReadonlyArray<readonly [field: string, call: Promise<unknown>]> = [
            ["token", client.check(name, NaN)],
            ["token", client.check(name, 1.5)],
            ["token", client.check(name, -1)],
            ["token", client.check(name, 2 ** 60)],
            ["token", client.check(name, "7" as never)],
            ["ttl", client.acquire(name, { ttl: 1e300 })],
            ["maxHold", client.acquire(name, { maxHold: 1e300 })],
            ["lockDelay", client.acquire(name, { lockDelay: 1e300 })],
            ["value", client.acquire(name, { value: long })],
            ["owner", client.acquire(name, { owner: long })],
            ["take", client.acquire(name, { permits: 2, take: 3 })],
            ["take", client.acquire(name, { permits: 2, take: 0 })],
            ["takeBack", client.acquire(name, { takeBack: "100 days" })],
            ["withinMs", client.free(name, { within: "100 days" })],
            ["name", client.acquire(long)],
            ["name", client.get(long)],
            ["name", client.check(long, 1)]
          ]
          const errors = await Promise.all(invalid.map(([, call]) => call.catch((error: unknown) => error)))
          const fields = errors.map((error) => error instanceof InvalidRequest ? error.field : error)
          assert.deepStrictEqual(fields, invalid.map(([field]) => field))
          await untilRenewed(client, name)
          lock.assertHeld()
          assert.isTrue(await client.check(name, lock.token))
        })))
  }

  it.effect("a client accepts durations in the command-line notation, such as `1h30m`", () =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
      Effect.promise(async () => {
        await using client = await createClient({ nodes: [rpc], ttl: "5s" })
        await client.withLock("spans", { wait: "500ms", maxHold: "1h30m" }, async () => {
          const [holder] = (await client.get("spans")).holders
          assert.isAbove(holder?.holdEndsInMs ?? 0, 5_000_000)
          assert.isAtMost(holder?.expiresInMs ?? Infinity, 5000)
        })
      })))

  it.effect("a client cannot be created with an invalid label or an infinite TTL", () =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
      Effect.promise(async () => {
        const invalid: ReadonlyArray<object> = [{ label: 5 }, { label: "\ud800" }, { label: long }, { ttl: 1e300 }]
        const made = invalid.map((options) =>
          createClient({ nodes: [rpc], ...options }).catch((error: unknown) => error)
        )
        const fields = (await Promise.all(made)).map((error) => error instanceof InvalidRequest && error.field)
        assert.deepStrictEqual(fields, ["label", "label", "label", "ttl"])
      })))
})
