/** The table of a stream's sessions keeps every live session, and drops the others. */
import { assert, it } from "@effect/vitest"
import { Redacted } from "effect"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { StreamSessions, sweepIntervalMin } from "../../../src/server/streams/StreamSessions.ts"

const idsOf = (prefix: string, length: number) => Array.from({ length }, (_, at) => SessionHash.make(prefix + at))

const tableOf = (live: ReadonlySet<string>) =>
  new StreamSessions({
    hasSession: (session) => live.has(session),
    sessionOf: (id) => ({ session: SessionHash.make(Redacted.value(id)) })
  }, noCredentials)

it("10,000 live sessions stay in the table while 100,000 ended sessions pass through it", () => {
  const [live, ended] = [idsOf("live", 10_000), idsOf("ended", 100_000)]
  const table = tableOf(new Set(live))
  for (const id of [...live, ...ended]) table.hashesOf(id)
  assert.isTrue(live.every((id) => table.idOf(id) === id))
  assert.isAtMost(ended.filter((id) => table.idOf(id) !== undefined).length, 2 * live.length)
})

it("a session that a follower has not applied yet survives a sweep", () => {
  const table = tableOf(new Set())
  const ids = idsOf("new", sweepIntervalMin + 1)
  for (const id of ids) table.hashesOf(id)
  assert.isTrue(ids.every((id) => table.idOf(id) === id))
})

it("a session whose hash is still undecided is found under both hashes", () => {
  const [session, fallback] = [SessionHash.make("own"), SessionHash.make("anonymous")]
  const table = new StreamSessions({ hasSession: () => false, sessionOf: () => ({ session, fallback }) }, noCredentials)
  assert.notStrictEqual(table.hashesOf("id"), table.hashesOf("id"))
  assert.deepStrictEqual([table.idOf(session), table.idOf(fallback)], ["id", "id"])
})

it.each([[64, true], [65, false]])("an ID of %d characters is hashed only once: %s", (length, isStored) => {
  const [table, id] = [tableOf(new Set()), "s".repeat(length)]
  assert.strictEqual(table.hashesOf(id) === table.hashesOf(id), isStored)
})

it("the second sweep drops a missing session, which a later use adds again", () => {
  const [table, first] = [tableOf(new Set()), SessionHash.make("first")]
  for (const id of [first, ...idsOf("other", 2 * sweepIntervalMin - 1)]) table.hashesOf(id)
  assert.isDefined(table.idOf(first))
  table.hashesOf("last")
  assert.isUndefined(table.idOf(first))
  table.hashesOf(first)
  assert.isDefined(table.idOf(first))
})
