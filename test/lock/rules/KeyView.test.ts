/**
 * Tests cases of the etcd key view that a comparison with etcd cannot reach: other clients, accounts and forgotten
 * history.
 */
import { assert, describe, it } from "@effect/vitest"
import type { KeyOperation, KeyRange } from "../../../src/lock/keys/EtcdTxnSchemas.ts"
import { changesKeptMax } from "../../../src/lock/keys/Revisions.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { acquire, end, open, queue, release } from "../support/commands.ts"
import { bytesOf, restored } from "../support/snapshots.ts"
import { Story } from "../support/Story.ts"
import { deleteKey, keysIn, keyTxn, prefix, putKey } from "../support/transactions.ts"

const started = (): Story => {
  const story = new Story({ ann: 10_000, bob: 10_000, native: 100, other: 10_000 })
  story.at(0, keyTxn("on"))
  return story
}

const write = (operation: KeyOperation, account?: string): LockCommand =>
  keyTxn("txn", { success: [operation], ...(account !== undefined && { account }) })

const outcomeOf = ({ table }: Story, command: LockCommand): string => {
  const { reply } = table.apply(table.time, [command]).find(({ request }) => request === "txn")!
  if (reply._tag !== "KeyTxnDone") return reply._tag
  return reply.outcome._tag === "Done" ? "done" : reply.outcome.reason
}

const shown = ({ table }: Story, range: KeyRange = prefix("l"), account?: string): ReadonlyArray<string> =>
  keysIn(table, range, account).map(({ createRevision, key }) => `${key}@${createRevision}`)

describe("The key view", () => {
  it("tokens stay consecutive and the snapshot format unchanged until the first etcd transaction", () => {
    const story = new Story({ ann: 1_000 })
    story.at(1, acquire("a", "ann"), release("r", "ann", 1))
    assert.deepStrictEqual(story.at(2, acquire("b", "ann")), ["b: granted #2 for 998"])
    assert.strictEqual(story.table.format, 2)
    story.at(3, keyTxn("on"))
    assert.strictEqual(story.table.format, 5)
  })

  it("the first etcd key of a new cluster gets revision 2", () => {
    const story = new Story({ ann: 1_000 })
    story.at(1, write(putKey("ann")))
    assert.deepStrictEqual(shown(story), ["l/ann@2"])
  })

  it("a native waiter's key stays ahead of an etcd waiter's key after the native waiter is granted", () => {
    const story = started()
    story.at(1, acquire("h", "other"), queue("w", "native"), write(putKey("ann")))
    assert.deepStrictEqual(shown(story), ["l/holder-3@3", "l/holder-4@4", "l/ann@5"])
    story.at(2, end("other"))
    assert.deepStrictEqual([story.look(), shown(story)], ["held by native#8, 1 wait", ["l/holder-4@4", "l/ann@5"]])
    story.at(3, end("native"))
    assert.deepStrictEqual([story.look(), shown(story)], ["held by ann#11", ["l/ann@5"]])
  })

  it("the queue key of a plain key's holder appears with an event when a waiter arrives, and not in the past", () => {
    const story = started()
    const { table } = story
    const range = { start: "l", end: "m" }
    story.at(1, write({ ...putKey("ann"), range: { start: "l" } } as KeyOperation))
    story.at(2, write(putKey("bob")))
    const events = table.keyEvents({ range, from: 3 }).events.map(({ key, revision }) => `${key}@${revision}`)
    assert.deepStrictEqual(events, ["l@3", "l/holder-3@5", "l/bob@5"])
    const keysAt = (revision: number, range: KeyRange) => {
      const outcome = table.readKeys({ compare: [], success: [{ _tag: "Get", range, revision }], failure: [] })
      return outcome._tag === "Done" ? outcome.results[0]!.kvs.map(({ key }) => key) : outcome.reason
    }
    assert.deepStrictEqual([keysAt(4, range), keysAt(5, range)], [["l"], ["l", "l/bob", "l/holder-3"]])
    assert.deepStrictEqual([4, 5].map((revision) => keysAt(revision, { start: "l/holder-3" })), [[], ["l/holder-3"]])
  })

  it("an expired holder's key remains visible throughout its lock-delay", () => {
    const story = started()
    story.at(1, acquire("h", "native", { lockDelayMs: 50 }))
    story.at(101, write(putKey("ann")))
    assert.deepStrictEqual([shown(story), shown(story, { start: "l" })], [["l/holder-3@3", "l/ann@6"], ["l@3"]])
    story.at(152)
    assert.deepStrictEqual(shown(story), ["l/ann@6"])
  })

  it("other accounts see neither the lease nor the name of a queue key, and cannot delete it", () => {
    const story = started()
    story.at(1, { ...open("cy", 1_000), account: "crew" } as LockCommand, write(putKey("cy"), "crew"))
    const [own, foreign] = ["crew", "guests"].map((account) => keysIn(story.table, prefix("l"), account)[0])
    assert.deepInclude(own, { key: "l/cy", lease: "7" })
    assert.deepInclude(foreign, { key: "l/holder-3", lease: "-1" })
    assert.strictEqual(outcomeOf(story, write(deleteKey("cy"), "guests")), "other-client")
    assert.strictEqual(outcomeOf(story, write(deleteKey("cy"), "crew")), "done")
  })

  it("a transaction that reads a lock hidden from the caller is rejected before it writes", () => {
    const story = started()
    const read = { _tag: "Get", range: { ...prefix("l"), visible: ["l"] } } as const
    assert.strictEqual(outcomeOf(story, keyTxn("txn", { success: [putKey("ann"), read] })), "done")
    story.at(1, acquire("h", "other", { lock: "l/secret" }))
    assert.strictEqual(outcomeOf(story, keyTxn("txn", { success: [putKey("bob"), read] })), "hidden")
    assert.strictEqual(story.look(), "held by ann#3")
  })

  it("an etcd client cannot delete a native lock, and unlessGranted does not delete a holder's key", () => {
    const story = started()
    story.at(1, acquire("h", "other", { lock: "n" }), write(putKey("ann")))
    for (const start of ["n", "n/holder-3", "l"]) {
      assert.strictEqual(outcomeOf(story, write({ _tag: "Delete", range: { start } })), "other-client")
    }
    story.at(2, write({ _tag: "Delete", range: { start: "l/ann" }, unlessGranted: true }))
    assert.strictEqual(story.look(), "held by ann#4")
  })

  it("a new queue key is rejected while grants are withheld after a restore", () => {
    const story = started()
    story.table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
    story.at(1, open("ann", 1_000))
    assert.strictEqual(outcomeOf(story, write(putKey("ann"))), "held-back")
  })

  it("reading a key range with too many locks fails as too-large", () => {
    const story = started()
    story.at(1, ...Array.from({ length: 4_200 }, (_, at) => acquire(`a${at}`, "ann", { lock: `l/${at}` })))
    assert.throws(() => shown(story), "too-large")
  })
})

describe("A watch from a forgotten revision", () => {
  const key = { start: "l/ann" }

  it("a watch from a forgotten revision is compacted for a prefix, but works for an unchanged key", () => {
    const story = started()
    story.at(1, write(putKey("ann")), write(putKey("bob")))
    const table = restored([bytesOf(story.table)])
    assert.deepInclude(table.keyEvents({ range: prefix("l"), from: 4 }), { failure: "compacted", through: 4 })
    // A recipe watches from the revision of its last read.
    assert.deepStrictEqual(table.keyEvents({ range: prefix("l"), from: 5 }), { events: [], through: 5 })
    assert.deepStrictEqual(table.keyEvents({ range: key, from: 4 }), { events: [], through: 5 })
    table.apply(2, [write(deleteKey("ann"))])
    const events = table.keyEvents({ range: key, from: 3 }).events.map(({ kv, revision }) => [revision, kv?.version])
    assert.deepStrictEqual(events, [[3, 1], [6, undefined]])
  })

  it("a watch is compacted for a key that was deleted before the oldest retained change", () => {
    const story = started()
    story.at(1, write(putKey("ann")), write(deleteKey("ann")))
    for (let at = 0; at < changesKeptMax / 2; at++) story.at(1, write(putKey("bob")), write(deleteKey("bob")))
    assert.deepInclude(story.table.keyEvents({ range: key, from: 4 }), { failure: "compacted", through: 4 })
  })
})

it("an acquire that revokes a grant is counted in the queueLength of the resulting `expired` event", () => {
  const story = new Story({ ann: 1_000, bob: 1_000 })
  story.at(1, acquire("h", "ann"))
  story.at(2, queue("t", "bob", { takeBackMs: 0 }))
  const events = story.table.takeEvents().map(({ kind, queueLength }) => `${kind} ${queueLength}`)
  assert.deepStrictEqual(events, ["expired 1", "granted 0"])
})

describe("A page of watch events", () => {
  it("a page ends after 2,000 changes, and the next page continues with the following change", () => {
    const story = started()
    const locks = Array.from({ length: 2_010 }, (_, at) => at < 1_990 ? `other/${at}` : `l/${at}`)
    story.at(1, ...locks.map((lock) => acquire(lock, "ann", { lock })))
    const first = story.table.keyEvents({ range: prefix("l"), from: 2 })
    const second = story.table.keyEvents({ range: prefix("l"), from: first.through + 1 })
    assert.deepStrictEqual([first.more, second.more], [true, undefined])
    const events = [...first.events, ...second.events].map(({ key, revision }) => `${key}@${revision}`)
    assert.lengthOf(events, 20)
    assert.deepStrictEqual(events, shown(story))
  })

  it.each([
    { limit: "64 events", watched: 100, others: 0 },
    { limit: "2,000 changes", watched: 10, others: 1_995 }
  ])("a page includes all of a revision that exceeds $limit", ({ others, watched }) => {
    const story = started()
    const locks = Array.from({ length: others + watched }, (_, at) => at < others ? `other/${at}` : `l/${at}`)
    story.at(1, ...locks.map((lock) => write(putKey("ann", lock))))
    const keys = keysIn(story.table, prefix("l")).map(({ key }) => key)
    const from = story.table.touchedKeys(null).revision + 1
    // The end of a lease deletes all its keys in one revision.
    story.at(2, end("ann"), write(putKey("bob")))
    const first = story.table.keyEvents({ range: prefix("l"), from })
    const second = story.table.keyEvents({ range: prefix("l"), from: first.through + 1 })
    assert.isAtLeast(keys.length, watched)
    assert.include(first, { through: from, more: true })
    assert.sameMembers(first.events.map(({ key }) => key), keys)
    assert.deepStrictEqual(second.events.map(({ key }) => key), ["l/bob"])
  })
})
