/**
 * The order of commands on one connection, the end of a connection, and its CPU and memory limits.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import { TestClock } from "effect/testing"
import { NoLeader } from "../../../src/api/Problems.ts"
import { ClientMemory } from "../../../src/net/ClientMemory.ts"
import { Pacer } from "../../../src/ports/CpuPacer.ts"
import { BatchQuota } from "../../../src/ports/redis/BatchQuota.ts"
import { RedisConnection } from "../../../src/ports/redis/RedisConnection.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { cluster, connect, type Line, release } from "./support/MemoryPort.ts"
import { encode } from "./support/RawRedis.ts"

const unique = "0123456789abcdef"

const repeat = (count: number, line: Line): ReadonlyArray<Line> => Array.from({ length: count }, () => line)

describe("A pipeline", () => {
  it.effect("a pipelined read waits until an earlier write to another lock has committed", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* client.pause
      yield* client.send("SETNX a v", "GET b")
      // If both clients saw the other's lock free, both would enter.
      assert.deepStrictEqual(yield* other.pipeline("SETNX b v", "GET a"), [1, null])
      yield* client.resume
      assert.deepStrictEqual(yield* client.receive(2), [1, "v"])
    }).pipe(Effect.provide(cluster)))

  it.effect("GETDEL returns the current value even if the node's copy of the lock is stale", () =>
    Effect.gen(function*() {
      const other = yield* connect()
      yield* other.ask(`SETNX a ${unique}`)
      const stale = Effect.succeed(yield* (yield* Locks).holders("a", "stale"))
      yield* other.ask("SET a changed XX")
      const client = yield* connect({
        locks: (locks) => ({ holders: (name, how) => how === "stale" ? stale : locks.holders(name, how) })
      })
      yield* client.pause
      yield* client.send("SETNX b v", "GETDEL a", "SETNX c v")
      yield* client.resume
      assert.deepStrictEqual(yield* client.receive(3), [1, "changed", 1])
    }).pipe(Effect.provide(cluster)))

  it.effect("GETDEL returns the current value through a node that does not know the locks yet", () =>
    Effect.gen(function*() {
      yield* (yield* connect()).ask(`SETNX a ${unique}`)
      const client = yield* connect({
        locks: (locks) => ({ holders: (name, how) => how === "stale" ? new NoLeader({}) : locks.holders(name, how) })
      })
      assert.deepStrictEqual(yield* client.pipeline("GETDEL a"), [unique])
    }).pipe(Effect.provide(cluster)))

  it.effect("a pipelined write that conflicts is retried before the next command starts", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      yield* client.ask(`SETNX a ${unique}`)
      yield* client.pause
      yield* client.send(["EVAL", release, 1, "a", unique], "SETNX b v")
      yield* other.pipeline("DEL a", `SETNX a ${unique}`)
      yield* client.resume
      assert.deepStrictEqual(yield* client.receive(2), [1, 1])
      assert.deepStrictEqual(client.operations, ["Acquire", "TransactBatch", "Transact", "Acquire"])
      assert.strictEqual(yield* other.ask("GET a"), null)
    }).pipe(Effect.provide(cluster)))
})

describe("RedisConnection shutdown", () => {
  it.effect.each(
    [
      ["after QUIT", `${encode(["QUIT"])}SETNX c v\r\n`, ["OK"]],
      ["after a protocol error", "*1\r\nnonsense\r\n", ["-ERR Protocol error: expected '$', got 'n'"]],
      ["at the end of its input", "", []]
    ] as const
  )(
    "a connection completes and answers all received commands before it closes %s",
    ([, ending, last]) =>
      Effect.gen(function*() {
        const [client, other] = [yield* connect(), yield* connect()]
        yield* client.ask("SETNX a v")
        yield* client.pause
        yield* client.write(`DEL a\r\nSETNX b v\r\nEXPIRE b 60\r\n${ending}`)
        if (ending === "") yield* client.end
        yield* Effect.andThen(client.resume, client.closed)
        assert.deepStrictEqual<unknown>(yield* Queue.takeAll(client.output), [1, 1, 1, ...last])
        assert.deepStrictEqual(yield* other.pipeline("EXISTS a c", "TTL b"), [0, 60])
      }).pipe(Effect.provide(cluster))
  )
})

describe("Reading ahead", () => {
  const releases = (count: number) => Array.from({ length: count }, (_, at) => `DEL ${at}`)

  it.effect("commands that arrive during a commit are executed even if the connection then breaks", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect(), yield* connect()]
      const keys = Array.from({ length: 600 }, (_, at) => `${at}`)
      yield* client.pipeline(...keys.map((key) => `SETNX ${key} v`))
      yield* client.pause
      for (const line of releases(600)) yield* client.send(line)
      yield* client.reset
      yield* Effect.andThen(client.resume, client.closed)
      assert.deepStrictEqual(new Set(yield* other.pipeline(...keys.map((key) => `EXISTS ${key}`))), new Set([0]))
    }).pipe(Effect.provide(cluster)))

  it.effect.each([[Infinity, 1_100_000], [400_000, 250_000]] as const)(
    "with a memory limit of %d, a connection stops reading below %d bytes and is not closed",
    ([limit, bytesMax]) =>
      Effect.gen(function*() {
        const client = yield* connect({ memory: new ClientMemory(limit) })
        yield* Effect.andThen(client.pause, client.send("SETNX a v"))
        for (let count = 0; count < 200; count++) yield* client.send(["ECHO", "x".repeat(10_000)])
        assert.isBelow(client.bytes(), bytesMax)
        assert.isAbove(client.bytes(), bytesMax / 2)
        if (limit === Infinity) yield* Effect.andThen(client.resume, client.receive(201))
        assert.deepStrictEqual(client.rejections, [])
      }).pipe(Effect.provide(cluster))
  )

  it.effect("a full connection reads again only when the answered commands have freed enough memory", () =>
    Effect.gen(function*() {
      const replies = yield* Queue.make<string>()
      let commandsRead = 0
      const connection = new RedisConnection({
        socket: { writable: true, writableLength: 0, write: () => true, destroy: () => assert.fail("closed") },
        dispatcher: {
          prepare: () => null,
          execute: () => Queue.take(replies),
          executeBatch: () => Effect.die("every command runs alone"),
          retainedBytes: 0
        },
        pacer: new Pacer((resume) => resume()),
        memory: new ClientMemory(Infinity),
        batchQuota: new BatchQuota(() => Infinity),
        protocol: () => 2,
        commandBytesMax: 500_000,
        onCommand: () => commandsRead += 1,
        onRejection: () => {}
      })
      const [small, large] = [Buffer.from(encode(["PING"])), Buffer.from(encode(["ECHO", "x".repeat(400_000)]))]
      yield* Effect.forkChild(connection.serve([small, small], Effect.succeed([large])))
      const readAfter = (count: number) =>
        Queue.offerAll(replies, Array.from({ length: count }, () => "reply")).pipe(
          Effect.andThen(TestClock.adjust(0)),
          Effect.map(() => commandsRead)
        )
      // Three large commands exceed the limit of 1 MiB, with or without the two small ones.
      assert.deepStrictEqual(yield* Effect.forEach([0, 1, 1, 1], readAfter), [5, 5, 5, 6])
    }))
})

describe("The node's time slices", () => {
  const mostInOneSlice = Effect.fnUntraced(function*(connections: number, lines: ReadonlyArray<Line>) {
    const slices: Array<() => void> = []
    const pacer = new Pacer((resume) => slices.push(resume))
    const clients = yield* Effect.replicateEffect(connect({ pacer }), connections)
    for (const { send } of clients) yield* send(...lines)
    const replied = () => clients.reduce((count, { output }) => count + Queue.sizeUnsafe(output), 0)
    let most = replied()
    while (replied() < connections * lines.length) {
      const before = replied()
      yield* Effect.andThen(
        Effect.yieldNow,
        Effect.sync(() => slices.shift()?.())
      )
      yield* Effect.repeat(Effect.yieldNow, { times: 5 })
      most = Math.max(most, replied() - before)
    }
    return most
  }, Effect.provide(cluster))

  it.effect("a long pipeline of small commands is spread over several time slices", () =>
    Effect.map(mostInOneSlice(1, repeat(4_000, "PING")), (count) => assert.isTrue(count <= 512, `${count}`)))

  it.effect("a time slice runs only one expensive script, even if eight connections each send one", () =>
    Effect.map(mostInOneSlice(8, [["EVAL", "while true do end", 0]]), (count) => assert.strictEqual(count, 1)))
})

describe("A connection", () => {
  it.effect("a connection waits for the next time slice after parsing many empty lines", () =>
    Effect.gen(function*() {
      const slices: Array<() => void> = []
      const client = yield* connect({ pacer: new Pacer((resume) => slices.push(resume)) })
      yield* client.write("\n".repeat(200_000))
      yield* client.send("PING")
      assert.deepStrictEqual([Queue.sizeUnsafe(client.output), slices.length], [0, 1])
      slices[0]!()
      assert.deepStrictEqual(yield* client.receive(1), ["PONG"])
    }).pipe(Effect.provide(cluster)))

  it.effect("the cleanup of many connections that end at once is spread over several time slices", () =>
    Effect.gen(function*() {
      const slices: Array<() => void> = []
      const pacer = new Pacer((resume) => slices.push(resume))
      const clients = yield* Effect.replicateEffect(connect({ pacer }), 150)
      let closed = 0
      for (const client of clients) {
        yield* Effect.forkChild(Effect.map(client.closed, () => closed += 1))
        yield* client.end
      }
      assert.isTrue(closed > 0 && closed < clients.length, `${closed}`)
      slices[0]!()
      yield* Effect.forEach(clients, (client) => client.closed)
    }).pipe(Effect.provide(cluster)))

  it.effect("a connection that receives an HTTP request is closed and reported as a rejection", () =>
    Effect.gen(function*() {
      const client = yield* connect()
      yield* Effect.andThen(client.write("POST / HTTP/1.1\r\nSETNX a v\r\n"), client.closed)
      assert.deepStrictEqual([client.rejections, client.operations], [["protocol"], []])
    }).pipe(Effect.provide(cluster)))
})

describe("A transaction", () => {
  const exec = Effect.fnUntraced(function*(lines: ReadonlyArray<Line>) {
    const { ask, pipeline } = yield* connect()
    const replies = yield* pipeline("MULTI", "SETNX a v", ...lines, "EXEC")
    assert.strictEqual(yield* ask("GET a"), null)
    return replies.find((reply) => String(reply).startsWith("-"))
  }, Effect.provide(cluster))

  it.effect.each<readonly [string, ReadonlyArray<Line>]>([
    ["1048576 bytes", repeat(60, ["ECHO", "x".repeat(20_000)])],
    ["1000 commands", repeat(1_000, "PING")],
    ["100000 steps", repeat(20, ["EVAL", "for i = 1, 9000 do end", 0])],
    ["100000 steps", repeat(10, ["COMMAND", "INFO", ...Array.from({ length: 1_000 }, () => "get")])],
    ["100 locks", Array.from({ length: 100 }, (_, at) => `GET ${at}`)]
  ])(
    "a transaction that exceeds %s is rejected and has no effect (case %#)",
    ([limit, lines]) => Effect.map(exec(lines), (error) => assert.include(error, limit))
  )
})

describe("Client memory", () => {
  it.effect("the connection that uses the most memory is closed when the node's limit is exceeded", () =>
    Effect.gen(function*() {
      const memory = new ClientMemory(100_000, "largest")
      const [small, large] = [yield* connect({ memory }), yield* connect({ memory })]
      const echo = ["ECHO", "x".repeat(10_000)]
      for (const line of ["MULTI", echo]) yield* small.ask(line)
      for (const line of ["MULTI", ...repeat(7, echo)]) yield* large.ask(line)
      for (const line of repeat(2, echo)) yield* small.ask(line)
      yield* large.closed
      assert.deepStrictEqual([large.rejections, large.socket.writable], [["memory"], false])
      assert.lengthOf((yield* small.ask("EXEC")) as ReadonlyArray<unknown>, 3)
    }).pipe(Effect.provide(cluster)))

  it.effect.each<readonly [string, ReadonlyArray<Line>]>([
    ["client names", ["LIB-NAME", "LIB-VER"].map((attribute) => ["CLIENT", "SETINFO", attribute, "x".repeat(15_000)])],
    ["watched keys", Array.from({ length: 80 }, (_, at) => ["WATCH", `${at}`.padEnd(500, "x")])]
  ])("%s count toward the node's client memory limit", ([, lines]) =>
    Effect.gen(function*() {
      const client = yield* connect({ memory: new ClientMemory(40_000) })
      for (const line of lines) yield* client.send(line)
      assert.deepStrictEqual(client.rejections, ["memory"])
    }).pipe(Effect.provide(cluster)))

  it.effect("a connection is closed if its client does not read its replies", () =>
    Effect.gen(function*() {
      const client = yield* connect()
      client.socket.writableLength = 5_000_000
      yield* Effect.andThen(client.send("PING"), client.closed)
      assert.deepStrictEqual(client.rejections, ["limit"])
    }).pipe(Effect.provide(cluster)))
})
