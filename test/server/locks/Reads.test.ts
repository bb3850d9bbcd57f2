/** Tests a search that needs several queries, because each query scans at most 4,000 locks. */
import { assert, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import type { SearchQuery } from "../../../src/lock/LockSearch.ts"
import type { RaftNode } from "../../../src/node/RaftNode.ts"
import { Draining } from "../../../src/server/locks/Drain.ts"
import { makeReads } from "../../../src/server/locks/Reads.ts"
import { acquire } from "../../lock/support/commands.ts"
import { Story } from "../../lock/support/Story.ts"

it.effect("a search of 4,200 permitted locks returns each match once, and no lock outside the permission", () =>
  Effect.gen(function*() {
    const { table } = new Story({ ann: 1_000 })
    const permitted = Array.makeBy(4_200, (at) => `mine/${String(at).padStart(4, "0")}`)
    table.apply(1, ["a/99", ...permitted, "z/99"].map((lock) => acquire(lock, "ann", { lock })))
    const node = {
      freshness: { isKnown: true },
      isDiverged: () => false,
      readSize: table.readSize,
      queryStale: (query: SearchQuery) => Effect.succeed(table.search(query, 1))
    }
    const { search } = makeReads(node as unknown as RaftNode["Service"], new Draining())
    for (const order of ["name", "held"] as const) {
      const { locks } = yield* search({ within: ["mine/*"], contains: "99", order, limit: 100, consistency: "stale" })
      assert.deepStrictEqual(locks.map(({ name }) => name), permitted.filter((name) => name.includes("99")))
    }
  }))

it.effect("a search continues after a query without a match, and ranks the matches of all queries together", () =>
  Effect.gen(function*() {
    const { table } = new Story({ ann: 1_000 })
    const names = ["z/match", "a/match", "a/match/later", ...Array.makeBy(8_000, (at) => `m/${at}`)]
    for (const [at, lock] of names.entries()) table.apply(Math.min(at, 3), [acquire(lock, "ann", { lock })])
    const node = {
      freshness: { isKnown: true },
      isDiverged: () => false,
      readSize: table.readSize,
      queryStale: (query: SearchQuery) => Effect.succeed(table.search(query, 3))
    }
    const { search } = makeReads(node as unknown as RaftNode["Service"], new Draining())
    const { locks } = yield* search({ contains: "match", order: "held", limit: 2, consistency: "stale" })
    assert.deepStrictEqual(locks.map(({ name }) => name), ["z/match", "a/match"])
  }))
