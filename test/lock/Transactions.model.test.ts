/**
 * Random histories in which native commands are mixed with the transactions of Redis and etcd clients. After every
 * entry the table must agree with the specification, and the key view must keep its invariants.
 */
import { assert, it } from "@effect/vitest"
import { Arbitrary, Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import { SessionHash } from "../../src/lock/Identifiers.ts"
import type { KeyRange, KeyValue } from "../../src/lock/keys/EtcdTxnSchemas.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { withoutReads } from "../../src/spec/EtcdTransactions.ts"
import { LockSpec } from "../../src/spec/LockSpec.ts"
import { acquire, open } from "./support/commands.ts"
import { type Entry, History, lockNames, Player } from "./support/History.ts"
import { bytesOf, restored } from "./support/snapshots.ts"
import { keysIn, keyTxn, prefix, randomTransaction } from "./support/transactions.ts"

const assertSame = (one: unknown, other: unknown): void => {
  if (!isDeepStrictEqual(one, other)) assert.deepStrictEqual(one, other)
}

/** An etcd client holds a lock exactly if its key has the lowest create revision. */
const assertExclusion = (table: LockTable): void => {
  for (const lock of lockNames) {
    const kvs = keysIn(table, prefix(lock))
    for (const { createRevision, key, token } of kvs.filter(({ key }) => !key.includes("/holder-"))) {
      const isFirst = kvs.every((other) => other.key === key || other.createRevision > createRevision)
      assertSame([key, isFirst], [key, token !== undefined && table.check(lock, token)])
    }
  }
}

/** What a Redis client reads of a lock agrees with the specification's view of it. */
const assertKeysAgree = (table: LockTable, spec: LockSpec, time: number, seen: Set<string>): void =>
  table.keys(lockNames, time).keys.forEach(({ busy, holder, lockDelayLeftMs: delay = 0 }, at) => {
    const { holders, lockDelayLeftMs, queueLength } = spec.lock(lockNames[at]!)
    assertSame([holder?.token, delay], [holders[0]?.token, lockDelayLeftMs])
    // The converse does not hold in the last millisecond of a lock-delay, when no time is left.
    if (holders.length + queueLength + lockDelayLeftMs > 0) assert.isTrue(busy)
    if (delay > 0) seen.add("lock-delay")
  })

/** A client that applies the events of a queue to its cache. */
class Cache {
  readonly #keys = new Map<string, KeyValue>()
  #from = 1

  follow(table: LockTable, range: KeyRange): void {
    for (let more: true | undefined = true; more;) {
      const page = table.keyEvents({ range, from: this.#from })
      for (const { key, kv } of page.events) {
        if (kv === undefined) assert.isTrue(this.#keys.delete(key))
        else this.#keys.set(key, kv)
      }
      this.#from = page.through + 1
      more = page.more
    }
    // In a lock-delay, the key with the lock's own name has the revisions of the latest shared grant, without an event.
    const text = (kv: KeyValue) => kv.key === range.start ? kv.key : JSON.stringify({ ...kv, token: undefined })
    const shown = (kvs: Iterable<KeyValue>) => Array.from(kvs, text).toSorted()
    assertSame(shown(this.#keys.values()), shown(keysIn(table, range)))
  }
}

const play = (history: ReadonlyArray<Entry>, seed: number, seen: Set<string>): void => {
  const [table, spec, player, rng] = [makeLockTable(), new LockSpec(), new Player(), new Rng(seed)]
  // The second range also contains the key with the lock's own name.
  const ranges = lockNames.flatMap((lock) => [prefix(lock), { start: lock, end: `${lock}0` }])
  const caches = ranges.map(() => new Cache())
  const opening = [keyTxn("on"), ...player.opening()]
  assertSame(withoutReads(table.apply(0, opening)), spec.apply(0, opening))
  history.forEach((entry, at) => {
    const sent = [randomTransaction(table, `t${at}`, () => rng.next()), ...player.commands(entry)]
    const { commands } = Codec.batch.decode(
      Codec.batch.encode({ commands: sent, note: { wallMillis: 0, historyMax: 0 } })
    )
    const replica = at % 8 === 7 ? restored([bytesOf(table)]) : undefined
    const settled = table.apply(player.time, commands)
    assertSame(withoutReads(settled), spec.apply(player.time, sent))
    assertSame(table.sessions({ limit: 1_000 }, player.time).sessions, spec.sessions())
    for (const lock of lockNames) assertSame(table.lock(lock, player.time), spec.lock(lock))
    if (replica !== undefined) {
      assertSame(replica.apply(player.time, commands), settled)
      assertSame(replica.digest(), table.digest())
      for (const lock of lockNames) assertSame(keysIn(replica, prefix(lock)), keysIn(table, prefix(lock)))
    }
    assertExclusion(table)
    assertKeysAgree(table, spec, player.time, seen)
    ranges.forEach((range, index) => caches[index]!.follow(table, range))
    player.learn(settled)
    for (const { reply } of settled) seen.add(reply._tag === "KeyTxnDone" ? reply.outcome._tag : reply._tag)
    const kvs = keysIn(table, prefix("a"))
    if (kvs.some(({ key }) => key.includes("holder-")) && kvs.some(({ lease }) => lease === "7")) {
      seen.add("mixed queue")
    }
  })
}

it.effect(
  "histories with transactions match the specification, survive snapshots and keep etcd keys consistent",
  () =>
    Effect.gen(function*() {
      const histories = yield* Arbitrary.sampleEffect(History, { count: 200, size: 60, seed: 5 })
      const seen = new Set<string>()
      histories.forEach((history, seed) => play(history, seed, seen))
      assert.includeMembers(
        [...seen],
        ["Transacted", "BatchTransacted", "Conflict", "Done", "Rejected", "mixed queue", "lock-delay"]
      )
    }),
  120_000
)

it("a transaction on the key of a legacy claim is rejected by the table and by the specification", () => {
  const unlock = (session: string) =>
    keyTxn(`unlock ${session}`, {
      success: [{ _tag: "Delete", range: { start: `l/${session}`, session: SessionHash.make(session) } }]
    })
  const commands = [open("ann", 1_000), acquire("lock", "ann", { owner: "lease 7" }), unlock("bob"), unlock("ann")]
  const settled = makeLockTable().apply(0, commands)
  const outcomes = settled.flatMap(({ reply }) => reply._tag === "KeyTxnDone" ? reply.outcome : [])
  assert.deepStrictEqual(outcomes.map((one) => one._tag === "Done" ? "done" : one.reason), ["done", "legacy-claim"])
  assertSame(withoutReads(settled), new LockSpec().apply(0, commands))
})
