/**
 * Tests the guarantees of the lock store that a node relies on when it takes or installs a snapshot.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import type { Settled } from "../../src/lock/LockReply.ts"
import { LockStore } from "../../src/node/LockStore.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { acquire, name, open, token } from "../lock/support/commands.ts"
import { snapshotChunksOf } from "../lock/support/snapshots.ts"

const stores = Effect.all([LockStore, Effect.provide(LockStore, LockStore.layer, { local: true })])

const applyTo = (store: LockStore["Service"], time: number, ...commands: ReadonlyArray<LockCommand>) =>
  store.apply({
    index: LogIndex.make(1),
    term: Term.make(1),
    time,
    payload: { _tag: "Command", bytes: store.encode(commands, { wallMillis: 0, historyMax: 0 }) }
  })

const tokenOf = (store: LockStore["Service"], lock: string) => {
  const answer = store.answer({ _tag: "Lock", lock: name(lock) }, 0)
  return answer._tag === "Lock" ? answer.view.lastToken : undefined
}

const tokenGranted = ({ reply }: Settled) => reply._tag === "Granted" ? reply.token : undefined

describe("A lock store", () => {
  it.effect("a snapshot excludes commands that are applied after the snapshot began", () =>
    Effect.gen(function*() {
      const [from, to] = yield* stores
      applyTo(from, 1, open("ann", 1_000), acquire("a", "ann", { lock: "before" }))
      const reader = from.snapshot()
      applyTo(from, 2, acquire("b", "ann", { lock: "after" }))
      const restoring = to.restoring()
      for (const chunk of snapshotChunksOf(reader)) restoring.add(chunk)
      restoring.install()
      assert.deepStrictEqual([tokenOf(to, "before"), tokenOf(to, "after")], [1, null])
      const { settled } = applyTo(to, 2, acquire("b", "ann", { lock: "after" }))
      assert.deepStrictEqual(settled.map(tokenGranted), [token(2)])
    }).pipe(Effect.provide(LockStore.layer)))

  it.effect("the lock store switches to snapshot format 3 once an account exists", () =>
    Effect.gen(function*() {
      const [from, to] = yield* stores
      const versionOf = (store: LockStore["Service"]) => snapshotChunksOf(store.snapshot())[0]![4]
      assert.deepStrictEqual([versionOf(from), from.format()], [2, 2])
      const origin = { request: "a/b/1", by: "operator", from: "::1" }
      const make = { _tag: "MakeKey", ...origin, account: "ann", may: ["see"], hash: "aa", endsAt: null } as const
      const bytes = from.encode([open("ann", 1_000), make], { wallMillis: 5, historyMax: 0 })
      // Applies the entry like a follower, which has not encoded it.
      const payload = { _tag: "Command" as const, bytes: bytes.slice() }
      const { access } = from.apply({ index: LogIndex.make(1), term: Term.make(1), time: 1, payload })
      assert.deepStrictEqual(access, [{ request: "a/b/1", reply: { _tag: "AccessChanged", changes: 1 } }])
      assert.deepStrictEqual([versionOf(from), from.format(), from.table().hasSessions], [3, 3, true])
      const restoring = to.restoring()
      for (const chunk of snapshotChunksOf(from.snapshot())) restoring.add(chunk)
      restoring.install()
      assert.strictEqual(to.access().digest(), from.access().digest())
      assert.strictEqual(to.access().holderOf("aa")?.account.name, "ann")
    }).pipe(Effect.provide(LockStore.layer)))

  it.effect("the lock store keeps its old state until a complete snapshot has been installed", () =>
    Effect.gen(function*() {
      const [from, to] = yield* stores
      applyTo(from, 1, open("ann", 1_000), acquire("a", "ann", { lock: "theirs" }))
      applyTo(to, 1, open("bob", 1_000), acquire("b", "bob", { lock: "ours" }))
      const [chunk] = snapshotChunksOf(from.snapshot())
      const restoring = to.restoring()
      restoring.add(chunk!.subarray(0, -1))
      assert.throws(restoring.install, "the snapshot of the lock state cannot be read: it is truncated")
      assert.strictEqual(tokenOf(to, "ours"), 1)
      restoring.add(chunk!.subarray(-1))
      assert.strictEqual(tokenOf(to, "ours"), 1)
      restoring.install()
      assert.deepStrictEqual([tokenOf(to, "ours"), tokenOf(to, "theirs")], [null, 1])
    }).pipe(Effect.provide(LockStore.layer)))

  it.effect("a snapshot in progress still yields the old state after another state is installed", () =>
    Effect.gen(function*() {
      const [from, to] = yield* stores
      applyTo(to, 1, open("bob", 1_000), acquire("b", "bob", { lock: "ours" }))
      const whole = snapshotChunksOf(to.snapshot())
      const reader = to.snapshot()
      const restoring = to.restoring()
      for (const chunk of snapshotChunksOf(from.snapshot())) restoring.add(chunk)
      restoring.install()
      assert.deepStrictEqual(snapshotChunksOf(reader), whole)
      assert.isFalse(to.table().hasSessions)
    }).pipe(Effect.provide(LockStore.layer)))
})
