/**
 * Pipelined commands that share a commit: their order, their replies, and batches that fail or end early.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Forbidden, NoLeader, OutcomeUnknown, Overloaded } from "../../../src/api/Problems.ts"
import type { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import { batchedCommandsMax, BatchQuota } from "../../../src/ports/redis/BatchQuota.ts"
import { batchCommandsMax } from "../../../src/ports/redis/CommandSequencer.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { generate } from "./differential/Generator.ts"
import { cluster, connect, extend, type Line, type Options, release, withoutWaiting } from "./support/MemoryPort.ts"

const times = <A>(count: number, make: (at: number) => A): Array<A> =>
  Array.from({ length: count }, (_, at) => make(at))

const acquires = (count: number): Array<Line> => times(count, (at) => `SET ${at} v NX PX 9000`)

const extendAll = `for _, key in ipairs(KEYS) do if redis.call('get', key) ~= ARGV[1] then return 0 end end
  for _, key in ipairs(KEYS) do redis.call('pexpire', key, ARGV[2]) end
  return #KEYS`

const failingBatches = (problem: Problem): Options => ({
  locks: (locks) => ({
    perform: (operation, inSession, settle) =>
      operation._tag === "TransactBatch" ? (settle(problem), () => {}) : locks.perform(operation, inSession, settle)
  })
})

describe("A batch", () => {
  it.effect("an extension behind 1,000 acquires waits for four commits, and tokens rise in command order", () =>
    Effect.gen(function*() {
      const { ask, operations, pipeline } = yield* connect()
      yield* ask("SET job me NX PX 5000")
      operations.length = 0
      const replies = yield* pipeline(...acquires(1_000), ["EVAL", extend, 1, "job", "me", 7_000])
      assert.deepStrictEqual(replies, [...times(1_000, () => "OK"), 1])
      assert.deepStrictEqual(operations, times(4, () => "TransactBatch"))
      const tokens = yield* pipeline(...times(1_000, (at) => `GET holdfast:token:${at}`))
      assert.deepStrictEqual(tokens, times(1_000, (at) => `${at + 2}`))
      assert.deepStrictEqual([yield* ask("PTTL job"), operations.length], [7_000, 4])
    }).pipe(Effect.provide(cluster)))

  it.effect("commands see the changes of earlier commands in the same commit", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      const replies = yield* pipeline(
        "SET a v NX PX 500",
        "SETNX a w",
        "PTTL a",
        "SET a w XX KEEPTTL",
        "PEXPIRE a 4000",
        "PING",
        "PTTL a",
        ["EVAL", release, 1, "a", "v"],
        ["EVAL", release, 1, "a", "w"],
        "MULTI",
        "SETNX a x",
        "GET a",
        "EXEC"
      )
      assert.deepStrictEqual(replies, ["OK", 0, 1_000, "OK", 1, "PONG", 4_000, 0, 1, "OK", "QUEUED", "QUEUED", [
        1,
        "x"
      ]])
      assert.deepStrictEqual(operations, ["TransactBatch"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a command gets the real token of a lock that it or an earlier command acquires", () =>
    Effect.gen(function*() {
      const { pipeline } = yield* connect()
      const acquire = "return redis.call('set', KEYS[1], 'v', 'NX') and redis.call('get', 'holdfast:token:' .. KEYS[1])"
      const lines = ["SETNX a v", "DEL a", "SETNX a w", "GET holdfast:token:a"]
      const replies = yield* pipeline(...lines, ...["b", "c", "b"].map((key) => ["EVAL", acquire, 1, key]))
      assert.deepStrictEqual(replies, [1, 1, 1, "2", "3", "4", null])
    }).pipe(Effect.provide(cluster)))

  it.effect("300 extensions of two locks each take three commits, also in another database", () =>
    Effect.gen(function*() {
      const { ask, operations, pipeline } = yield* connect()
      yield* pipeline("SELECT 2", ...acquires(600))
      operations.length = 0
      const replies = yield* pipeline(...times(300, (at) => ["EVAL", extendAll, 2, at, 300 + at, "v", 7_000]))
      assert.deepStrictEqual(replies, times(300, () => 2))
      assert.deepStrictEqual([operations, yield* ask("PTTL 599")], [times(3, () => "TransactBatch"), 7_000])
    }).pipe(Effect.provide(cluster)))

  it.effect("scripts share a commit even if a key that they only declare is not a valid lock name", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      yield* pipeline(...acquires(3))
      assert.deepStrictEqual(yield* pipeline(...times(3, (at) => ["EVAL", release, 2, at, "", "v"])), [1, 1, 1])
      assert.deepStrictEqual(operations, ["TransactBatch", "TransactBatch"])
    }).pipe(Effect.provide(cluster)))

  it.effect("100 cycles of one lock take two commits, and each reads the token of its own grant", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      const replies = yield* pipeline(...times(100, () => ["SETNX a v", "MGET a holdfast:token:a", "DEL a"]).flat())
      assert.deepStrictEqual(replies, times(100, (at) => [1, ["v", `${at + 1}`], 1]).flat())
      assert.deepStrictEqual(operations, ["TransactBatch", "TransactBatch"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a script whose write depends on the token of an earlier command sees the real token", () =>
    Effect.gen(function*() {
      const { pipeline } = yield* connect()
      const script = "return redis.call('get', 'holdfast:token:a') == '1' and redis.call('del', 'a')"
      assert.deepStrictEqual(yield* pipeline("SETNX a v", ["EVAL", script, 0], "GET a"), [1, 1, null])
    }).pipe(Effect.provide(cluster)))

  it.effect("a script that sets and deletes a lock does not read the token of an earlier grant in its batch", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect()
      const script = `redis.call('setnx', 'a', 'w') local token = redis.call('get', 'holdfast:token:a')
        redis.call('del', 'a') return token`
      const alone = yield* ask(["EVAL", script, 0])
      assert.deepStrictEqual(yield* pipeline("SETNX a v", "DEL a", ["EVAL", script, 0]), [1, 1, alone])
    }).pipe(Effect.provide(cluster)))

  it.effect("300 attempts on a held lock, each with its release, take no commit", () =>
    Effect.gen(function*() {
      const [client, holder] = [yield* connect(), yield* connect()]
      yield* holder.ask("SETNX a other")
      const attempt: Array<Line> = ["SET a v NX PX 9000", ["EVAL", release, 1, "a", "v"]]
      const replies = yield* client.pipeline(...times(300, () => attempt).flat())
      assert.deepStrictEqual([replies, client.operations], [times(300, () => [null, 0]).flat(), []])
    }).pipe(Effect.provide(cluster)))

  it.effect("an invalid or forbidden attempt on a held lock gets its error", () =>
    Effect.gen(function*() {
      const client = yield* connect()
      yield* client.ask("SETNX a other")
      assert.match(String(yield* client.pipeline("SET a v NX EX 999999", "GET a")), /^-REJECTED .*,other$/)
      const reader = yield* connect({
        mayAcquire: () => false,
        locks: () => ({ perform: (_, __, settle) => (settle(new Forbidden({ detail: "" })), () => {}) })
      })
      assert.match(String(yield* reader.pipeline("SETNX a v", "GET a")), /^-NOPERM .*,other$/)
    }).pipe(Effect.provide(cluster)))

  it.effect("an attempt behind a change acquires a lock that its holder releases before the commit", () =>
    Effect.gen(function*() {
      const [client, holder] = [yield* connect(), yield* connect()]
      yield* holder.ask("SETNX a other")
      yield* Effect.andThen(client.pause, client.send("SETNX b v", "SETNX a v", "GET a"))
      yield* Effect.andThen(holder.ask("DEL a"), client.resume)
      assert.deepStrictEqual(yield* client.receive(3), [1, 1, "v"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a pipeline with one change uses no new log format", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      assert.deepStrictEqual(yield* pipeline("PING", "GET a", "SETNX a v", "ECHO x"), ["PONG", null, 1, "x"])
      assert.deepStrictEqual(operations, ["Acquire"])
    }).pipe(Effect.provide(cluster)))

  it.effect.each([1, batchCommandsMax - 1, batchCommandsMax + 44])(
    "after a conflict at command %d, the later commands run again in order, and the earlier ones do not",
    (position) =>
      Effect.gen(function*() {
        const [client, other] = [yield* connect(), yield* connect()]
        yield* client.ask("SETNX a old")
        yield* client.pause
        yield* client.send(...acquires(position), "GETDEL a", "SETNX b v", "SETNX a new")
        yield* other.ask("SET a changed XX")
        yield* client.resume
        assert.deepStrictEqual(yield* client.receive(position + 3), [...times(position, () => "OK"), "changed", 1, 1])
        const tokens = yield* other.ask("MGET holdfast:token:b holdfast:token:a")
        assert.deepStrictEqual(tokens, [`${position + 2}`, `${position + 3}`])
      }).pipe(Effect.provide(cluster))
  )

  it.effect("after a conflict ends a batch early, the next batches grow back to their full size", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* client.ask("SETNX a old")
      client.operations.length = 0
      yield* client.pause
      yield* client.send("SETNX b v", "GETDEL a", ...acquires(1_000))
      yield* other.ask("SET a changed XX")
      yield* Effect.andThen(client.resume, client.receive(1_002))
      // The first batch completes one command. The next have 2, 8, 32 and 128 commands, and then up to 256.
      assert.deepStrictEqual(client.operations, times(9, () => "TransactBatch"))
    }).pipe(Effect.provide(cluster)))

  it.effect("a read behind a change sees what another client has changed before the commit", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* Effect.andThen(client.pause, client.send("SETNX a v", "GET b", "SETNX c v"))
      yield* Effect.andThen(other.pipeline("SETNX b w", "GET a"), client.resume)
      assert.deepStrictEqual(yield* client.receive(3), [1, "w", 1])
    }).pipe(Effect.provide(cluster)))

  it.effect("a waiter gets a lock that a batch releases before a later command of the batch can acquire it", () =>
    Effect.gen(function*() {
      const [client, waiter] = [yield* connect(), yield* connect()]
      yield* Effect.andThen(client.ask("SETNX a v"), waiter.send("SET a w NX PX 5000"))
      assert.deepStrictEqual(yield* client.pipeline("DEL a", "SETNX a v", "GET a"), [1, 0, "w"])
    }).pipe(Effect.provide(cluster)))

  it.effect("an invalid or forbidden command gets its own error, and its neighbors succeed", () =>
    Effect.gen(function*() {
      const { pipeline, rejections } = yield* connect()
      const request = { ttlMs: 9_000, waitMs: 0, label: "", owner: "", mode: "exclusive", permits: 1 } as const
      yield* (yield* Locks).acquire("native", { ...request, lockDelayMs: 0 })
      const invalid = ["SET long v NX EX 999999", "DEL native", `GET ${"x".repeat(600)}`, "SET plain v", "GET"]
      const replies = yield* pipeline(...invalid.flatMap((line, at) => [`SETNX ${at} v`, line]), "SETNX last v")
      const expected = ["1", "-REJECTED", "1", "-ERR", "1", "-REJECTED", "1", "-ERR", "1", "-ERR", "1"]
      assert.deepStrictEqual(replies.map((reply) => String(reply).split(" ")[0]), expected)
      assert.deepStrictEqual(rejections, ["SET ttl", "DEL not-holder", "GET name", "SET unsupported"])
    }).pipe(Effect.provide(cluster)))

  it.effect("large values end a batch before its command limit", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      yield* pipeline(...times(128, (at) => ["SETNX", at, "x".repeat(4_096)]))
      assert.deepStrictEqual(operations, ["TransactBatch", "TransactBatch"])
    }).pipe(Effect.provide(cluster)))

  it.effect("12 scripts of 60,000 steps each take three commits, and each script takes effect once", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect()
      yield* pipeline(...acquires(12))
      operations.length = 0
      const replies = yield* pipeline(...times(12, (at) => ["EVAL", `for i = 1, 30000 do end ${release}`, 1, at, "v"]))
      assert.deepStrictEqual([replies, operations], [times(12, () => 1), times(3, () => "TransactBatch")])
    }).pipe(Effect.provide(cluster)))

  it.effect.each([
    { window: 256, used: 0, commits: 1 },
    { window: 96, used: 0, commits: 3 },
    { window: 256, used: 128, commits: 2 },
    { window: 256, used: 1_000, commits: 4 },
    { window: 1, used: 0, commits: 32 },
    { window: 8_192, used: batchedCommandsMax, commits: 32 }
  ])(
    "256 acquires take $commits commits with a window of $window and $used commands in other batches",
    ({ commits, used, window }) =>
      Effect.gen(function*() {
        const batchQuota = new BatchQuota(() => window)
        batchQuota.retain(used)
        const { operations, pipeline } = yield* connect({ batchQuota })
        assert.lengthOf(yield* pipeline(...acquires(256)), 256)
        assert.lengthOf(operations, commits)
      }).pipe(Effect.provide(cluster))
  )

  it.effect("a single command in progress on another connection does not shrink a batch", () =>
    Effect.gen(function*() {
      const batchQuota = new BatchQuota(() => 32)
      const [other, client] = [yield* connect({ batchQuota }), yield* connect({ batchQuota })]
      yield* Effect.andThen(other.pause, other.send(...acquires(1)))
      yield* client.pipeline(...acquires(32))
      assert.lengthOf(client.operations, 1)
    }).pipe(Effect.provide(cluster)))

  it.effect("batches are small only while other connections fill the admission window", () =>
    Effect.gen(function*() {
      const batchQuota = new BatchQuota(() => 32)
      const [busy, client] = [yield* connect({ batchQuota }), yield* connect({ batchQuota })]
      yield* Effect.andThen(busy.pause, busy.send(...acquires(32)))
      yield* client.pipeline(...acquires(32))
      assert.lengthOf(client.operations.splice(0), 4)
      yield* Effect.andThen(busy.resume, busy.receive(32))
      yield* client.pipeline(...acquires(32))
      assert.lengthOf(client.operations, 1)
    }).pipe(Effect.provide(cluster)))

  it.effect("generated pipelines get the same replies as their commands sent one at a time", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 25; seed++) {
        const rng = new Rng(seed)
        const lines = times(4, () => generate(rng.between(1, 1e6), { hasIfEq: true }).steps).flat()
          .flatMap(({ commands }) => commands).filter(([name]) => name !== "QUIT")
        const play = (send: (client: Effect.Success<ReturnType<typeof connect>>) => Effect.Effect<unknown>) =>
          Effect.flatMap(connect({ locks: withoutWaiting }), send).pipe(
            Effect.scoped,
            Effect.provide(cluster, { local: true })
          )
        const together = yield* play(({ pipeline }) => pipeline(...lines))
        const singly = yield* play(({ ask }) => Effect.forEach(lines, ask))
        assert.deepStrictEqual(together, singly, `seed ${seed}`)
      }
    }))
})

describe("A batch that fails", () => {
  it.effect("with an overloaded leader, the commands commit one at a time", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect(failingBatches(new Overloaded({})))
      assert.deepStrictEqual(yield* pipeline(...acquires(300), "DEL 0"), [...times(300, () => "OK"), 1])
      assert.lengthOf(operations.filter((tag) => tag === "Acquire"), 300)
    }).pipe(Effect.provide(cluster)))

  it.effect("after an unknown outcome, every command from the first change on is UNCERTAIN and is not retried", () =>
    Effect.gen(function*() {
      const { operations, pipeline } = yield* connect(failingBatches(new OutcomeUnknown({})))
      const replies = yield* pipeline("GET a", "SETNX a v", "PING", "GET a", "SETNX b v")
      const codes = replies.map((reply) => String(reply).split(" ")[0])
      assert.deepStrictEqual(codes, ["null", "-UNCERTAIN", "PONG", "-UNCERTAIN", "-UNCERTAIN"])
      assert.deepStrictEqual(operations, ["TransactBatch"])
    }).pipe(Effect.provide(cluster)))

  it.effect("without a leader, the batch fails with CLUSTERDOWN, and the connection closes before the next one", () =>
    Effect.gen(function*() {
      const client = yield* connect(failingBatches(new NoLeader({})))
      yield* Effect.andThen(client.send(...acquires(batchCommandsMax + 10)), client.closed)
      for (const reply of yield* client.receive(batchCommandsMax)) assert.match(String(reply), /^-CLUSTERDOWN /)
      assert.deepStrictEqual(client.operations, ["TransactBatch"])
    }).pipe(Effect.provide(cluster)))
})
