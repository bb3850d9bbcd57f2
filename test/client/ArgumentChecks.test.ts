/**
 * Mistakes that TypeScript would catch are reported to JavaScript programs by a rejection or a warning. No call throws
 * synchronously.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { type Client, createClient, InvalidRequest } from "../../src/promise.ts"
import * as RealNode from "../cli/support/RealNode.ts"

/** The client as an untyped program sees it. */
type Untyped = Record<Exclude<keyof Client, symbol>, Call<Promise<unknown> & Record<"campaign" | "lead", Call>>>
type Call<Result = Promise<unknown>> = (...given: ReadonlyArray<unknown>) => Result

const work = () => assert.fail("worked")

const invalidCalls: ReadonlyArray<readonly [field: string, call: (client: Untyped, name: string) => Promise<unknown>]> =
  [
    ["options", (client, name) => client.acquire(name, 5000)],
    ["options", (client, name) => client.tryAcquire(name, null)],
    ["options", (client, name) => client.acquire(name, "5 seconds")],
    ["options", (client, name) => client.acquire(name, [5000])],
    ["options", (client, name) => client.acquire(name, work)],
    ["options", (client, name) => client.readLock(name, 5000)],
    ["options", (client, name) => client.writeLock(name, 5000)],
    ["options", (client, name) => client.semaphore(name, 2, 5000)],
    ["options", (client, name) => client.withLock(name, 5000, work)],
    ["options", (client, name) => client.withLock(name, work, { ttl: 5000 })],
    ["options", (client, name) => client.withLocks([name], 5000, work)],
    ["options", (client, name) => client.elect(name, 5000).campaign()],
    ["options", (client, name) => client.elect(name, 5000).lead(work)],
    ["options", (client, name) => client.free(name, 5000)],
    ["permits", (client, name) => client.semaphore(name)],
    ["permits", (client, name) => client.semaphore(name, { wait: 0 })],
    ["work", (client, name) => client.withLock(name)],
    ["work", (client, name) => client.withLock(name, { wait: 0 })],
    ["work", (client, name) => client.withLocks([name], { wait: 0 })],
    ["work", (client, name) => client.elect(name).lead()],
    ["names", (client, name) => client.withLocks(name, {}, work)],
    ["name", (client) => client.acquire()],
    ["name", (client) => client.withLocks([1], {}, work)],
    ["signal", (client, name) => client.acquire(name, { signal: new AbortController() })]
  ]

/** Invalid values to try for every option. */
const mistakes = [null, 5.5, -1, NaN, "", "soon", true, {}, [], [null], () => 1, Symbol("a"), 1n]

const options = ["ttl", "wait", "owner", "mode", "permits", "lockDelay", "maxHold", "value", "take", "resize"]
  .concat(["takeBack", "holding", "progress"])

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("An untyped program", (it) => {
  const test = (title: string, assertions: (client: Untyped, rpc: string) => Promise<void>) =>
    it.effect(title, () =>
      Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
        Effect.promise(async () => {
          await using client = await createClient({ nodes: [rpc] })
          await assertions(client as unknown as Untyped, rpc)
        })))

  test("a call with an invalid argument fails with an error that names it, and locks nothing", async (client) => {
    const fields = invalidCalls.map(([, call]) =>
      call(client, "wrong").then(() => "done", (error) => error instanceof InvalidRequest ? error.field : error)
    )
    assert.deepStrictEqual(await Promise.all(fields), invalidCalls.map(([field]) => field))
    assert.deepInclude(await client.get("wrong"), { holders: [] })
  })

  test("tryAcquire either succeeds or fails with InvalidRequest for every malformed option value", async (client) => {
    const cases = options.flatMap((option) => mistakes.map((mistake) => ({ option, mistake })))
    const results = cases.map(async ({ mistake, option }, at) => {
      const error = await client.tryAcquire(`nonsense/${at}`, { [option]: mistake }).then(
        () => null,
        (error: unknown) => error
      )
      return error === null || error instanceof InvalidRequest ? [] : [[option, mistake, error]]
    })
    assert.deepStrictEqual((await Promise.all(results)).flat(), [])
  })

  test("the error for a conflicting mode or number of permits states both values", async (client) => {
    const messageOf = (call: Promise<unknown>) => call.then(() => "done", ({ message }: Error) => message)
    await client.semaphore("pool", 3)
    await client.readLock("book", { owner: "ann" })
    assert.deepStrictEqual(
      await Promise.all([client.semaphore("pool", 4), client.writeLock("book", { owner: "ann" })].map(messageOf)),
      [
        `"pool" has 3 permits, but this acquire specifies 4`,
        `this owner uses "book" as shared, but this acquire requests exclusive`
      ]
    )
  })

  test("createClient without valid options fails with an error that names the missing option", async () => {
    const made = [undefined, null, "127.0.0.1:7081", ["127.0.0.1:7081"], {}]
      .map((given) =>
        (createClient as (given: unknown) => Promise<Client>)(given).then(() => "made", ({ field }) => field)
      )
    assert.deepStrictEqual(await Promise.all(made), ["nodes", "options", "options", "options", "nodes"])
  })

  test("each unknown option causes one warning, which suggests a similar option", async (client, rpc) => {
    const warnings: Array<string> = []
    const onWarning = ({ message, name }: Error) => void (name === "HoldfastWarning" && warnings.push(message))
    process.on("warning", onWarning)
    const call = async () => {
      await client.withLock("a", { wiat: 0, retryCount: 3, colour: "red" }, () => {})
      await client.free("a", { withn: 0 }).catch(() => {})
      await (await createClient({ nodes: [rpc], TTL: 5000 } as never)).close()
    }
    await call()
    await call()
    await new Promise(setImmediate)
    process.off("warning", onWarning)
    assert.deepStrictEqual(warnings, [
      "unknown option `wiat` is ignored: did you mean `wait`?",
      "unknown option `retryCount` is ignored: did you mean `wait`?",
      "unknown option `colour` is ignored",
      "unknown option `withn` is ignored: did you mean `within`?",
      "unknown option `TTL` is ignored: did you mean `ttl`?"
    ])
  })
})
