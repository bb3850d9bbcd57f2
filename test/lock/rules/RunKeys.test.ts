/**
 * Run keys: completions, skips, retries, the limits on records, and what snapshots and restores keep.
 */
import { assert, describe, it } from "@effect/vitest"
import { Array } from "effect"
import { completionsPerLockMax } from "../../../src/lock/Completions.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { bytesAddedBy } from "../../../src/lock/MemoryQuota.ts"
import { LockSpec } from "../../../src/spec/LockSpec.ts"
import * as Command from "../support/commands.ts"
import { bytesOf, restored, snapshotChunksOf } from "../support/snapshots.ts"
import { Story } from "../support/Story.ts"

const { acquire, acquireImplicit, complete, end, forget, free, name, open, queue, release, tick } = Command

const monday = { runKey: "monday" }
const tuesday = { runKey: "tuesday" }

/** `ann` holds `l` for monday with token 1. */
const running = () => {
  const story = new Story({ ann: 1_000, bob: 9_000, cy: 9_000, di: 9_000 })
  story.at(0, acquire("run", "ann", monday))
  return story
}

const done = () => {
  const story = running()
  story.at(1, complete("done", "ann", 1))
  return story
}

/** The commands with which `session` completes one key after another, as `[lock, key]`. */
const runs = (all: ReadonlyArray<readonly [string, string]>, session = "ann", firstToken = 1) =>
  all.flatMap(([lock, runKey], at) => [
    acquire(`a${at}`, session, { lock, runKey }),
    complete(`c${at}`, session, firstToken + at, { lock })
  ])

const keysOf = (lock: string, count: number) => Array.makeBy(count, (at) => [lock, `${-at}`] as const)

describe("A completion", () => {
  it("answers all waiters with its key in the same entry, and the other waiters keep their order", () => {
    const story = running()
    story.at(1, queue("b", "bob", monday), queue("c", "cy", tuesday), queue("d", "di"))
    story.at(1, queue("e", "di", { ...monday, owner: "e" }))
    assert.deepStrictEqual(story.at(2, complete("done", "ann", 1)), [
      "b: monday done by ann#1",
      "e: monday done by ann#1",
      "done: completed",
      "c: granted #2 for 8998"
    ])
    assert.strictEqual(story.look(), "held by cy#2, 1 wait")
  })

  it("makes a later acquire skip without a token, even while the lock is held for another key", () => {
    const story = done()
    story.at(2, acquire("c", "cy", tuesday))
    assert.deepStrictEqual(story.at(3, queue("b", "bob", monday)), ["b: monday done by ann#1"])
    assert.strictEqual(story.look(), "held by cy#2")
    assert.strictEqual(story.table.highWaterMarks().lastToken, 2)
  })

  it("affects neither another lock nor an acquire without a key", () => {
    const replies = done().at(2, acquire("b", "bob", { ...monday, lock: "other" }), acquire("c", "cy"))
    assert.deepStrictEqual(replies, ["b: granted #2 for 8998", "c: granted #3 for 8998"])
  })

  it("answers the next long poll of a waiter whose implicit session it has ended", () => {
    const story = running()
    story.at(1, acquireImplicit("poll", "implicit", { ...monday, waitMs: 500 }), complete("done", "ann", 1))
    assert.deepStrictEqual(story.at(2, queue("next", "implicit", monday)), ["next: monday done by ann#1"])
    assert.deepStrictEqual(story.at(2, queue("other", "implicit", tuesday)), ["other: SessionExpired"])
  })

  it("is confirmed again after its session has ended, until its record is deleted", () => {
    const story = done()
    story.at(2, end("ann"))
    assert.deepStrictEqual(story.at(3, complete("again", "ann", 1)), ["again: completed"])
    story.at(4, forget("f"))
    assert.deepStrictEqual(story.at(5, complete("again", "ann", 1)), ["again: NotHolder"])
  })

  it("by a former holder is not confirmed by its successor's completion of the same key", () => {
    const story = running()
    story.at(1_001, acquire("b", "bob", monday), complete("done", "bob", 2))
    assert.deepStrictEqual(story.at(1_002, complete("late", "ann", 1)), ["late: NotHolder"])
  })

  it("of a grant without a key only releases it", () => {
    const replies = new Story({ ann: 9 }).at(0, acquire("a", "ann"), complete("c", "ann", 1))
    assert.strictEqual(replies[1], "c: released without completion")
  })

  it.each<[string, number, LockCommand]>([
    ["a plain release", 2, release("x", "ann", 1)],
    ["the end of the session", 2, end("ann")],
    ["a renewal that would start a minimum hold", 2, Command.leave("ann", 5_000)],
    ["an expiry", 1_001, tick],
    ["a force-release", 2, free("x", "l", { withinMs: 0 })],
    ["a withdrawal", 2, Command.abandon("x", acquire("run", "ann"))]
  ])("does not result from %s, so the next waiter runs the key", (_, time, command) => {
    const story = running()
    story.at(1, queue("b", "bob", monday), complete("not the holder", "cy", 1))
    story.at(time, command)
    assert.strictEqual(story.look(), "held by bob#2")
  })
})

describe("An acquire with a run key", () => {
  it("conflicts with its owner's claim unless both have the same key", () => {
    const story = running()
    story.at(1, queue("plain", "bob"))
    assert.deepStrictEqual(
      story.at(
        1,
        acquire("a", "ann", tuesday),
        acquire("b", "ann"),
        queue("c", "bob", monday),
        acquire("d", "ann", monday)
      ),
      [...["a", "b", "c"].map((request) => `${request}: conflict with exclusive 1`), "d: granted #1 for 999"]
    )
  })

  it("that was skipped is not granted to a duplicate after its key is forgotten", () => {
    const story = done()
    story.at(2, acquire("b", "bob", { ...monday, seq: 1 }), forget("f"))
    assert.deepStrictEqual(story.at(3, acquire("b", "bob", { ...monday, seq: 1 })), ["b: monday done by ann#1"])
    assert.deepStrictEqual(story.at(3, acquire("b", "bob", { ...monday, seq: 2 })), ["b: granted #2 for 8997"])
  })

  it("raises the snapshot format, which an acquire without a key does not", () => {
    const story = new Story({ ann: 1_000 })
    story.at(0, acquire("a", "ann"), release("r", "ann", 1))
    assert.strictEqual(story.table.format, 2)
    assert.strictEqual(running().table.format, 7)
  })
})

describe("The records of completed keys", () => {
  /** Applies the commands to a table and to the specification, which must agree. */
  const pair = () => {
    const [table, spec] = [makeLockTable(), new LockSpec()]
    return (...commands: ReadonlyArray<LockCommand>) => {
      const settled = table.apply(0, commands)
      assert.deepStrictEqual<unknown>(settled, spec.apply(0, commands))
      return settled.at(-1)!.reply
    }
  }

  it("keep a lock's last 256 keys in the order of completion, and never evict those of another lock", () => {
    const apply = pair()
    apply(open("ann", 9), ...runs([["other", "0"], ...keysOf("l", completionsPerLockMax + 1)]))
    const outcome = (lock: string, runKey: string) => apply(acquire("x", "ann", { lock, runKey }))._tag
    assert.deepStrictEqual(
      [outcome("other", "0"), outcome("l", "-1"), outcome("l", "0")],
      ["AlreadyDone", "AlreadyDone", "Granted"]
    )
  })

  it("are deleted by key, by lock, and by prefix in batches", () => {
    const apply = pair()
    apply(
      open("ann", 9),
      ...runs(["a", "j/1", "j/2", "j/3", "j/4", "j/5", "j/6", "k"].flatMap((lock) => keysOf(lock, 250)))
    )
    const forgotten = (count: number, cursor: string | null = null) => ({ _tag: "Forgotten", count, cursor })
    assert.deepEqual<unknown>(apply(forget("f", "j/")), forgotten(0))
    assert.deepEqual<unknown>(apply(forget("f", "j/", { byPrefix: true })), forgotten(1_000, "j/4"))
    assert.deepEqual<unknown>(apply(forget("f", "j/", { byPrefix: true, after: name("j/4") })), forgotten(500))
    assert.deepEqual<unknown>(apply(forget("f", "a", { runKey: "-7" })), forgotten(1))
    assert.deepEqual<unknown>(apply(forget("f", "a")), forgotten(249))
    assert.deepEqual<unknown>(apply(forget("f", "k")), forgotten(250))
  })

  it("survive any amount of time, a snapshot and a restore", () => {
    const story = done()
    story.at(1e12)
    const table = restored([bytesOf(story.table)])
    assert.strictEqual(table.afterRestore({ time: 0, tokensAbove: 99, grantNow: false }).completionsKept, 1)
    const [skipped] = restored([bytesOf(table)]).apply(1e12, [acquireImplicit("b", "new", monday)])
    assert.strictEqual(skipped?.reply._tag, "AlreadyDone")
  })

  it("are written to a snapshot in small blocks, as they were when it began", () => {
    const table = makeLockTable()
    table.apply(0, [open("ann", 9), ...runs(Array.makeBy(5_000, (at) => [`l${at % 50}`, `${at}`]))])
    const [before, reader] = [table.digest(), table.snapshot(4_096)]
    const first = reader.next()!.slice()
    for (let batch = 0; batch < 5; batch++) table.apply(1, [forget("f", "l", { byPrefix: true })])
    const chunks = [first, ...snapshotChunksOf(reader)]
    assert.strictEqual(table.completionUsage().count, 0)
    assert.isAbove(chunks.length, 20)
    assert.strictEqual(restored(chunks).digest(), before)
  })

  it("appear in explain and history, which also shows the runs that did not complete", () => {
    const table = makeLockTable()
    const commands = [
      open("ann", 9),
      acquire("a", "ann", monday),
      release("r", "ann", 1),
      ...runs([["l", "monday"]], "ann", 2)
    ]
    table.apply(0, commands, { wallMillis: 77, historyMax: 9 })
    const { completions, past } = table.history(name("l"), 0)
    assert.deepStrictEqual<unknown>(completions, [{ ...monday, token: 2, label: "ann", completedAtMs: 77 }])
    assert.deepStrictEqual(table.explain(name("l"), 0).completions, completions)
    assert.deepStrictEqual(past.map(({ completed, runKey }) => [runKey, completed]), [
      ["monday", true],
      ["monday", undefined]
    ])
  })
})

describe("The memory share of run keys", () => {
  /** The account `app` has completed all the keys that `l` can remember. */
  const filled = () => {
    const table = makeLockTable()
    table.limit((account) => account === "operator" ? undefined : {})
    const sessions = ["app", "other", "operator"].map((account) => ({ ...open(account, 9), account }) as LockCommand)
    table.apply(0, [...sessions, ...runs(keysOf("l", completionsPerLockMax), "app")])
    return table
  }

  /** Checks the command against a quota of which the existing records use the given fraction. */
  const verdict = (table: LockTable, command: LockCommand, fraction: number) =>
    table.checkQuota(command, bytesAddedBy(command), table.completionUsage().bytes / fraction)

  const another = (session: string) => acquire("x", session, { ...monday, lock: "another" })

  it("is a quarter of the quota, beyond which only acquires without a key are accepted", () => {
    assert.isUndefined(verdict(filled(), another("operator"), 0.24))
    assert.deepStrictEqual(verdict(filled(), another("operator"), 0.25), { _tag: "RunKeysFull" })
    assert.isUndefined(verdict(filled(), acquire("x", "app", { lock: "another" }), 0.25))
  })

  it("is at most half used by one account", () => {
    assert.isUndefined(verdict(filled(), another("app"), 0.12))
    assert.deepStrictEqual(verdict(filled(), another("app"), 0.125), { _tag: "RunKeysFull", account: "app" })
    assert.isUndefined(verdict(filled(), another("other"), 0.125))
  })

  it("does not limit a skip, a lock that replaces its oldest record, or a waiter for the holder's key", () => {
    const table = filled()
    table.apply(0, [another("app")])
    assert.isUndefined(verdict(table, acquire("x", "other", { runKey: "-3" }), 9))
    assert.isUndefined(verdict(table, acquire("x", "other", monday), 0.3))
    assert.isUndefined(verdict(table, another("other"), 0.3))
  })

  it("grows neither with the waiters for one key, nor with those of a lock that has all its records", () => {
    const table = filled()
    table.apply(0, [another("app")])
    const before = table.completionUsage()
    table.apply(
      0,
      Array.makeBy(20, (at) => [
        queue(`same ${at}`, "app", { ...monday, lock: "another", owner: `${at}` }),
        queue(`full ${at}`, "app", { runKey: `new ${at}`, owner: `${at}` })
      ]).flat()
    )
    assert.strictEqual(table.totals().waiting, 39)
    assert.deepStrictEqual(table.completionUsage(), before)
    table.apply(0, [release("failed", "app", completionsPerLockMax + 1, { lock: "another" })])
    assert.deepStrictEqual(table.completionUsage(), before)
  })

  it("is reserved by the acquire, so that its completion adds nothing", () => {
    const { table } = running()
    const reserved = table.completionUsage().bytes
    assert.isAbove(reserved, 0)
    assert.isUndefined(table.checkQuota(complete("done", "ann", 1), 0, 1))
    table.apply(1, [complete("done", "ann", 1)])
    assert.strictEqual(table.completionUsage().bytes, reserved)
  })
})
