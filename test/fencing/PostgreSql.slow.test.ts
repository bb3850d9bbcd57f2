/**
 * The PostgreSQL fence, on a real server.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { postgresqlFence } from "../../src/fencing/PostgreSql.ts"
import { isInstalled, PostgreSqlServer } from "../support/servers/PostgreSqlServer.ts"
import { until } from "../support/Until.ts"

const manual = readFileSync(join(import.meta.dirname, "../../docs/develop/fencing.md"), "utf8")

/** Finds the statement in the manual that starts with this prefix. */
const documented = (start: string): string => {
  const statement = manual.split("\n").map((line) => line.trim()).find((line) => line.startsWith(start))
  if (statement === undefined) throw new Error(`docs/develop/fencing.md has no "${start} …"`)
  return statement
}

describe.runIf(isInstalled)("The PostgreSQL function (needs postgresql)", () => {
  layer(PostgreSqlServer.layer, { excludeTestServices: true, timeout: 60_000 })((it) => {
    const sql = (statements: string) =>
      Effect.flatMap(PostgreSqlServer, (server) => server.sql(`SET client_min_messages = error;\n${statements}`))
    const done = (statements: string) =>
      Effect.map(sql(statements), ({ code, stderr, stdout }) => {
        assert.strictEqual(code, 0, stderr)
        return stdout.trim()
      })
    const installed = done(postgresqlFence)
    const fence = (resource: string, token: number) => `SELECT holdfast_fence('${resource}', ${token});`
    const counts = (rows: string, count: number) =>
      until(`${count} in ${rows}`, Effect.map(done(`SELECT count(*) FROM ${rows}`), (it) => it === `${count}` || null))
    const wait = (count: number) => counts("pg_stat_activity WHERE wait_event_type = 'Lock'", count)

    /** Starts a transaction inside the fence, and returns an effect that ends it. */
    const inside = Effect.fnUntraced(function*(resource: string, token: number, last = "") {
      yield* done("CREATE TABLE IF NOT EXISTS may_end (resource text);")
      const mayEnd = `EXISTS (SELECT FROM may_end WHERE resource = '${resource}')`
      const stay = `DO $$ BEGIN WHILE NOT ${mayEnd} LOOP PERFORM pg_sleep(0.01); END LOOP; END $$;`
      const transaction = yield* Effect.forkChild(
        done(`BEGIN; ${fence(resource, token)} SELECT pg_advisory_xact_lock(1); ${stay} ${last} COMMIT;`)
      )
      yield* counts("pg_locks WHERE locktype = 'advisory'", 1)
      return Effect.andThen(done(`INSERT INTO may_end VALUES ('${resource}')`), Fiber.join(transaction))
    })

    it.effect("holdfast_fence can be installed repeatedly", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done(fence("kept", 3))
        yield* installed
        assert.strictEqual(yield* done("SELECT token FROM holdfast_fences WHERE resource = 'kept'"), "3")
      }))

    it.effect("holdfast_fence can be installed by eight instances concurrently", () =>
      Effect.gen(function*() {
        yield* done("CREATE SCHEMA eight;")
        const install = sql(`SET search_path = eight;\n${postgresqlFence}`)
        for (const _ of [1, 2, 3]) {
          const all = yield* Effect.all(Array.from({ length: 8 }, () => install), { concurrency: "unbounded" })
          assert.deepStrictEqual(all.map(({ stderr }) => stderr), Array.from({ length: 8 }, () => ""))
          yield* done("DROP FUNCTION eight.holdfast_fence; DROP TABLE eight.holdfast_fences;")
        }
      }))

    it.effect("holdfast_fence rejects a token below the highest, and aborts the transaction", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done("CREATE TABLE account (id int PRIMARY KEY, balance int); INSERT INTO account VALUES (1, 100);")
        yield* done(`BEGIN; ${fence("account-1", 34)} UPDATE account SET balance = 110; COMMIT;`)
        const late = yield* sql(`BEGIN; ${fence("account-1", 33)} UPDATE account SET balance = 90; COMMIT;`)
        assert.notStrictEqual(late.code, 0)
        assert.include(late.stderr, "HF001: token 33 of account-1 is out of date: 34 has been seen")
        yield* done(`BEGIN; ${fence("account-1", 34)} UPDATE account SET balance = balance + 5; COMMIT;`)
        assert.strictEqual(yield* done("SELECT balance FROM account"), "115")
      }))

    it.effect("holdfast_fence makes a new holder wait for the old holder's admitted transaction", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done("CREATE TABLE story (line text);")
        const endOfOld = yield* inside("story", 1, "INSERT INTO story VALUES ('old');")
        const newer = yield* Effect.forkChild(
          done(`BEGIN; ${fence("story", 2)} INSERT INTO story SELECT 'new, after ' || count(*) FROM story; COMMIT;`)
        )
        yield* wait(1)
        yield* endOfOld
        yield* Fiber.join(newer)
        assert.strictEqual(yield* done("SELECT line FROM story"), "old\nnew, after 1")
      }))

    it.effect.each(["REPEATABLE READ", "SERIALIZABLE"])(
      "at %s, a transaction that waited at the fence must retry, and an old token then fails",
      (level) =>
        Effect.gen(function*() {
          yield* installed
          const [resource, begin] = [`at ${level}`, `BEGIN ISOLATION LEVEL ${level};`]
          yield* done(fence(resource, 1))
          const endOfNewer = yield* inside(resource, 3)
          const both = [2, 4].map((token) => sql(`${begin} ${fence(resource, token)} COMMIT;`))
          const waiting = yield* Effect.forkChild(Effect.all(both, { concurrency: 2 }))
          yield* wait(2)
          yield* endOfNewer
          for (const { stderr } of yield* Fiber.join(waiting)) assert.include(stderr, "40001")
          const [old, latest] = yield* Effect.all(both)
          assert.include(old!.stderr, "HF001")
          assert.strictEqual(latest!.code, 0, latest!.stderr)
        })
    )

    it.effect("holdfast_fence works for another role with the documented grants", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done("CREATE ROLE app;")
        const call = `SET ROLE app; ${fence("granted", 1)}`
        assert.include((yield* sql(call)).stderr, "42501")
        yield* done(documented("GRANT"))
        yield* done(call)
      }))

    it.effect("the documented token column rejects stale writes without the function, even for existing rows", () =>
      Effect.gen(function*() {
        yield* done("CREATE TABLE report (id int PRIMARY KEY, text text); INSERT INTO report VALUES (1, 'old');")
        yield* done(documented("ALTER TABLE report"))
        const save = (token: number, text: string) =>
          done(`PREPARE save AS ${documented("UPDATE report")} EXECUTE save ('${text}', ${token}, 1);`)
        const token = Number.MAX_SAFE_INTEGER
        for (const [age, text] of [[0, "new"], [0, "newer"], [1, "late"]] as const) yield* save(token - age, text)
        assert.strictEqual(yield* done("SELECT text, token FROM report"), `newer|${token}`)
      }))

    it.effect("holdfast_fence does not record the token of a rolled-back transaction", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done(`BEGIN; ${fence("rolled", 9)} ROLLBACK;`)
        assert.strictEqual((yield* sql(fence("rolled", 8))).code, 0)
      }))

    it.effect("holdfast_fence rejects null arguments and tokens below 1, and accepts the largest token", () =>
      Effect.gen(function*() {
        yield* installed
        const refusals = ["'a', NULL", "NULL, 1", "'a', 0", "'a', -1"]
        for (const args of refusals) assert.notStrictEqual((yield* sql(`SELECT holdfast_fence(${args})`)).code, 0, args)
        yield* done(fence("great", Number.MAX_SAFE_INTEGER))
        assert.include((yield* sql(fence("great", Number.MAX_SAFE_INTEGER - 1))).stderr, "HF001")
      }))

    it.effect("holdfast_fence works when called from another schema", () =>
      Effect.gen(function*() {
        yield* installed
        yield* done(fence("elsewhere", 2))
        const { stderr } = yield* sql(
          "CREATE SCHEMA other; SET search_path = other; SELECT public.holdfast_fence('elsewhere', 1);"
        )
        assert.include(stderr, "HF001")
      }))
  })
})
