/**
 * Atomicity of commands, scripts and transactions. Another client acts between a command's read and its commit.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { cluster, connect, extend, type Line, release } from "./support/MemoryPort.ts"

/** Runs `setUp`, then `line` with `rival` between its read and its commit. Returns its reply and that to `check`. */
const race = Effect.fnUntraced(function*(
  steps: { setUp: ReadonlyArray<Line>; line: Line; rival: ReadonlyArray<Line>; check: Line }
) {
  const [client, other] = [yield* connect(), yield* connect()]
  yield* client.pipeline(...steps.setUp)
  yield* client.pause
  yield* client.send(steps.line)
  yield* other.pipeline(...steps.rival)
  yield* client.resume
  const [reply] = yield* client.receive(1)
  return [reply, yield* other.ask(steps.check)]
}, Effect.provide(cluster))

const script = (
  source: string,
  ...keys: ReadonlyArray<string>
): Line => ["EVAL", source, keys.length, ...keys, "v", 9_000]

const held = ["SET a v NX PX 2000"]

const acquireAll = `for _, key in ipairs(KEYS) do if redis.call('exists', key) == 1 then return 0 end end
  for _, key in ipairs(KEYS) do redis.call('set', key, ARGV[1], 'PX', ARGV[2]) end return #KEYS`
const releaseAll = `local count = 0 for _, key in ipairs(KEYS) do
  if redis.call('get', key) == ARGV[1] then count = count + redis.call('del', key) end end return count`
const unlessPaused = "if redis.call('exists', 'pause') == 1 then return 0 end return redis.call('setnx', KEYS[1], 'v')"
const addTime = "return redis.call('pexpire', KEYS[1], redis.call('pttl', KEYS[1]) + 10000)"
const deleteIfExpiring = "if redis.call('pttl', KEYS[1]) < 5000 then return redis.call('del', KEYS[1]) end return 0"

type Case = readonly [string, ReadonlyArray<Line>, Line, ReadonlyArray<Line>, Line, ReadonlyArray<unknown>]

/** These depend only on which grant holds each lock. */
const grantCases: ReadonlyArray<Case> = [
  ["a release spares the next holder", held, script(release, "a"), ["DEL a", "SETNX a w"], "GET a", [0, "w"]],
  ["an extension of a released lock returns 0", held, script(extend, "a"), ["DEL a"], "EXISTS a", [0, 0]],
  ["only one of two releases returns 1", held, "DEL a", ["DEL a"], "EXISTS a", [0, 0]],
  ["several locks are acquired all or none", [], script(acquireAll, "a", "b"), ["SETNX b w"], "MGET a b", [0, [
    null,
    "w"
  ]]],
  ["an acquire depends on a lock that it only read", [], script(unlessPaused, "a"), ["SETNX pause 1"], "GET a", [
    0,
    null
  ]]
]

const atomicCases: ReadonlyArray<Case> = [
  ["a release spares a changed value", held, script(release, "a"), ["SET a w XX"], "GET a", [0, "w"]],
  ["an extension spares a changed value", held, script(extend, "a"), ["SET a w XX KEEPTTL"], "PTTL a", [0, 2_000]],
  ["PEXPIRE GT does not shorten a renewed lock", held, "PEXPIRE a 5000 GT", ["PEXPIRE a 60000"], "PTTL a", [0, 60_000]],
  ["two additions to the TTL both count", held, script(addTime, "a"), [script(addTime, "a")], "PTTL a", [1, 22_000]],
  [
    "a delete that depends on the TTL does not end a renewed lock",
    held,
    script(deleteIfExpiring, "a"),
    ["PEXPIRE a 60000"],
    "GET a",
    [0, "v"]
  ],
  [
    "a release of two locks counts only the locks that it released",
    ["MSETNX a v b v"],
    script(releaseAll, "a", "b"),
    ["DEL b"],
    "EXISTS a b",
    [1, 0]
  ],
  ["EXEC aborts after a renewal", [...held, "WATCH a", "MULTI", "DEL a"], "EXEC", ["PEXPIRE a 60000"], "GET a", [
    null,
    "v"
  ]]
]

describe("A concurrent change between read and commit", () => {
  it.effect.each([...grantCases, ...atomicCases])(
    "with a change between read and commit, %s",
    ([, setUp, line, rival, check, expected]) =>
      Effect.map(race({ setUp, line, rival, check }), (replies) => assert.deepStrictEqual<unknown>(replies, expected))
  )
})

it.effect("An extension returns 1 if its lock is deleted right after the new TTL takes effect", () =>
  Effect.gen(function*() {
    const other = yield* connect()
    const run = yield* FiberSet.makeRuntime()
    const client = yield* connect({
      locks: (locks) => ({
        perform: (operation, inSession, settle) =>
          locks.perform(operation, inSession, (result) => {
            if (result._tag === "Transacted") run(Effect.map(other.ask("DEL a"), () => settle(result)))
            else settle(result)
          })
      })
    })
    yield* client.pipeline(...held)
    assert.strictEqual(yield* client.ask(script(extend, "a")), 1)
  }).pipe(Effect.provide(cluster)))

describe("A command", () => {
  it.effect("an acquire, an extension and a release each take one operation and no read", () =>
    Effect.gen(function*() {
      const { ask, operations } = yield* connect({ locks: () => ({ keys: () => Effect.die("unexpected read") }) })
      const replies = yield* Effect.forEach([...held, script(extend, "a"), script(release, "a")], ask)
      assert.deepStrictEqual([replies, operations], [["OK", 1, 1], ["Acquire", "Transact", "Transact"]])
    }).pipe(Effect.provide(cluster)))

  it.effect("a release needs no read on a node that has not applied the connection's acquire yet", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect({
        locks: () => ({ holders: () => Effect.succeed([]), keys: () => Effect.die("unexpected read") })
      })
      assert.deepStrictEqual(yield* Effect.forEach([...held, script(release, "a")], ask), ["OK", 1])
    }).pipe(Effect.provide(cluster)))

  it.effect("the release of a connection's expired lock spares the next holder", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* client.ask("SET a mine NX PX 1000")
      yield* TestClock.adjust(1_001)
      yield* other.ask("SET a theirs NX PX 1000")
      assert.deepStrictEqual(
        [yield* client.ask(["EVAL", release, 1, "a", "mine"]), yield* other.ask("GET a")],
        [0, "theirs"]
      )
    }).pipe(Effect.provide(cluster)))

  it.effect("a command never replies from the node's stale copy of a lock", () =>
    Effect.gen(function*() {
      const other = yield* connect()
      yield* other.ask("SETNX a old")
      const stale = yield* (yield* Locks).holders("a", "stale")
      yield* other.pipeline("DEL a", "SET a new NX PX 5000")
      const { pipeline } = yield* connect({
        locks: (locks) => ({
          holders: (name, how) => how === "stale" ? Effect.succeed(stale) : locks.holders(name, how)
        })
      })
      const replies = yield* pipeline("GET a", "PTTL a", ["EVAL", release, 1, "a", "old"], "GETDEL a", "EXISTS a")
      assert.deepStrictEqual(replies, ["new", 5_000, 0, "new", 0])
    }).pipe(Effect.provide(cluster)))

  it.effect("GET holdfast:token:NAME returns the token within the acquiring script and with a key prefix", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect()
      const acquire = "redis.call('setnx', KEYS[1], 1) return redis.call('get', 'holdfast:token:' .. KEYS[1])"
      assert.deepStrictEqual(yield* pipeline("SETNX other v", script(acquire, "app:a")), [1, "2"])
      assert.deepStrictEqual(yield* ask("MGET app:a app:holdfast:token:a holdfast:token:b"), ["1", "2", null])
    }).pipe(Effect.provide(cluster)))

  it.effect("a command fails with TRYAGAIN if every attempt conflicts", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect({
        locks: () => ({ perform: (_, __, settle) => (settle({ _tag: "Conflict" }), () => {}) })
      })
      assert.match(String(yield* ask("MSETNX a 1 b 1")), /^-TRYAGAIN .* Nothing was done/)
    }).pipe(Effect.provide(cluster)))

  it.effect("SET XX changes the value and keeps the token, but a script cannot blindly replace the holder", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect()
      const replies = yield* pipeline(...held, "SET a w XX PX 3000", "MGET a holdfast:token:a", "PTTL a")
      assert.deepStrictEqual(replies, ["OK", "OK", ["w", "1"], 3_000])
      for (
        const source of ["redis.call('set', KEYS[1], 'z')", "redis.call('getdel', 'a') redis.call('setnx', 'a', 'z')"]
      ) {
        assert.include(yield* ask(script(source, "a")), "replacing the holder")
      }
    }).pipe(Effect.provide(cluster)))

  it.effect("changing a native client's lock fails with an error that suggests holdfast free", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect()
      const request = { ttlMs: 9_000, waitMs: 0, label: "", owner: "", mode: "exclusive", permits: 1 } as const
      yield* (yield* Locks).acquire("a", { ...request, lockDelayMs: 4_000 })
      for (const line of ["DEL a", "PEXPIRE a 9", "SET a w XX"]) assert.include(yield* ask(line), "holdfast free \"a\"")
      assert.strictEqual(yield* ask("GET a"), "holdfast:1")
      // During the lock-delay, GET agrees with SETNX that the lock is not available.
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual([yield* ask("SETNX a v"), yield* ask("GET a")], [0, "holdfast:0"])
    }).pipe(Effect.provide(cluster)))
})

describe("WATCH", () => {
  const execAfter = Effect.fnUntraced(function*(setUp: ReadonlyArray<Line>, rival: ReadonlyArray<Line>) {
    const [client, other] = [yield* connect(), yield* connect()]
    yield* client.pipeline(...setUp, "WATCH a")
    yield* other.pipeline(...rival)
    return (yield* client.pipeline("WATCH a", "MULTI", "SELECT 0", "SET a mine PX 5000", "EXEC")).at(-1)
  }, Effect.provide(cluster))

  it.effect("a transaction can SET a watched key without NX", () =>
    Effect.map(execAfter([], []), (reply) => assert.deepStrictEqual(reply, ["OK", "OK"])))

  it.effect.each<readonly [string, ReadonlyArray<Line>, ReadonlyArray<Line>]>([
    ["acquired", [], ["SETNX a v"]],
    ["renewed", held, ["PEXPIRE a 9000"]],
    ["given another value and then the first again", held, ["SET a w XX KEEPTTL", "SET a v XX KEEPTTL"]]
  ])(
    "EXEC aborts if the lock was %s after the first WATCH",
    ([, setUp, rival]) => Effect.map(execAfter(setUp, rival), (reply) => assert.isNull(reply))
  )

  it.effect.each(["before EXEC", "between the read and the commit of EXEC"])(
    "EXEC aborts if a native session releases the watched lock and acquires it again %s",
    (when) =>
      Effect.gen(function*() {
        const [client, locks] = [yield* connect(), yield* Locks]
        const inSession = { session: SessionHash.make("native") }
        const acquire = locks.execute({ _tag: "Acquire", lock: "a", owner: "", waitMs: 0 }, inSession)
        yield* locks.execute({ _tag: "OpenSession", ttlMs: 9_000, label: "" }, inSession)
        const { token } = yield* acquire
        const again = Effect.andThen(locks.execute({ _tag: "Release", lock: "a", token }, inSession), acquire)
        yield* client.pipeline("WATCH a", "MULTI", "SETNX b v")
        if (when === "before EXEC") yield* again
        yield* Effect.andThen(client.pause, client.send("EXEC"))
        if (when !== "before EXEC") yield* again
        yield* client.resume
        assert.deepStrictEqual([yield* client.receive(1), yield* client.ask("EXISTS b")], [[null], 0])
      }).pipe(Effect.provide(cluster))
  )

  it.effect("a connection can watch at most 100 locks", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect()
      const replies = yield* pipeline(...Array.from({ length: 300 }, (_, at) => `WATCH ${at % 100}`))
      assert.deepStrictEqual(new Set(replies), new Set(["OK"]))
      assert.include(yield* ask("WATCH another"), "100 locks")
      assert.deepStrictEqual(yield* pipeline("UNWATCH", "WATCH another"), ["OK", "OK"])
    }).pipe(Effect.provide(cluster)))
})
