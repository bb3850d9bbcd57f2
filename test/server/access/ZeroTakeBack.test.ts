/** Go, C# and Java programs send 0 for unset fields. On any port, `takeBackMs: 0` must not force-release a lock. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as LockTable from "../../../src/lock/LockTable.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import type { Caller } from "../../../src/server/access/Caller.ts"
import { acquire, open } from "../../lock/support/commands.ts"
import { accountWith, as, guarded, live, noWait, tagOf, withKey } from "./Accounts.ts"

const session = { ttlMs: 60_000, label: "" }
const unset = { ...noWait, takeBackMs: 0 }

/** Acquires over client RPC, as the client library of release 0.1.0 does. */
const perform = Effect.fnUntraced(function*(caller: Caller, waitMs: number) {
  const locks = yield* guarded
  const { session: id } = yield* as(caller)(locks.openSession(session))
  return yield* Effect.callback<string>((resume) => {
    const asked = { _tag: "Acquire", lock: "a", owner: "", seq: 1, waitMs, takeBackMs: 0 } as const
    const inSession = { ...locks.sessionOf(id, caller), seqDone: undefined, caller }
    locks.perform(asked, inSession, ({ _tag }) => resume(Effect.succeed(_tag)))
  })
})

describe("An acquire with takeBackMs 0", () => {
  it.effect("an acquire with takeBackMs 0 does not force-release the lock, and needs no `free` permission", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "acquire:a")
      const worker = withKey("worker")
      const { token } = yield* locks.acquire("a", { ...unset, ...session })
      assert.strictEqual(yield* as(worker)(tagOf(locks.acquire("a", { ...unset, ...session }))), "LockHeld")
      assert.strictEqual(yield* perform(worker, 0), "LockHeld")
      assert.isTrue(yield* locks.check("a", token))
    }).pipe(Effect.provide(live)))

  it("an acquire with takeBackMs 0 is logged without the field, even if a node forwards it unchanged", () => {
    const table = LockTable.makeLockTable()
    table.apply(0, [open("ann", 1_000), open("bob", 1_000), acquire("first", "ann")])
    const sent = acquire("second", "bob", { takeBackMs: 0 })
    assert.deepStrictEqual(table.prepareForLog(sent, false), acquire("second", "bob"))
    assert.strictEqual(table.apply(1, [table.prepareForLog(sent, false)])[0]?.reply._tag, "LockHeld")
  })

  it("an acquire with takeBackMs 0 still force-releases the lock when an existing log entry is replayed", () => {
    const table = LockTable.makeLockTable()
    const commands = [
      open("ann", 1_000),
      open("bob", 1_000),
      acquire("1", "ann"),
      acquire("2", "bob", { takeBackMs: 0 })
    ]
    const bytes = Codec.batch.encode({ commands, note: { wallMillis: 0, historyMax: 0 } })
    const replies = table.apply(0, Codec.batch.decode(bytes).commands).map(({ reply }) => reply._tag)
    assert.deepStrictEqual(replies.slice(2), ["Granted", "Granted"])
  })
})
