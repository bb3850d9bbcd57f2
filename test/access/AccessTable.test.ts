/** The access state machine: its rules, its limits, and its determinism across snapshots. */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Schema } from "effect"
import type { AccessCommand, AccessReply } from "../../src/access/AccessCommand.ts"
import { accessLogEntriesMax, accountsMax, keysMax } from "../../src/access/AccessState.ts"
import { AccessTable } from "../../src/access/AccessTable.ts"

const asked = { request: "a/b/1", by: "ann", from: "127.0.0.1" }

const makeKey = (account: string, hash: string, may: ReadonlyArray<string> | null = ["look:*"]): AccessCommand => ({
  _tag: "MakeKey",
  ...asked,
  account,
  may,
  hash,
  endsAt: null
})
const setRights = (account: string, ...may: ReadonlyArray<string>): AccessCommand => ({
  _tag: "SetRights",
  ...asked,
  account,
  may
})
const revoke = (account: string, key: string | null = null): AccessCommand => ({
  _tag: "Revoke",
  ...asked,
  account,
  key
})

const outcomeOf = (reply: AccessReply) => reply._tag === "AccessChanged" ? reply.changes : reply.reason

const outcomes = (table: AccessTable, ...commands: ReadonlyArray<AccessCommand>) =>
  commands.map((command) => outcomeOf(table.apply(command, 7)))

describe("The access table", () => {
  it("the access table resolves a key to its account and that account's current permissions", () => {
    const table = new AccessTable()
    assert.deepStrictEqual(
      outcomes(table, makeKey("worker", "k1"), makeKey("worker", "k2", null), setRights("worker", "acquire:a")),
      [1, 2, 3]
    )
    for (const hash of ["k1", "k2"]) {
      const holder = table.holderOf(hash)!
      assert.strictEqual(holder.account.name, "worker")
      assert.isTrue(table.permissionsOf(holder.account).allows("acquire", "a"))
    }
    assert.strictEqual(table.holderOf("k3"), undefined)
  })

  it("the access table revokes one key or a whole account, and records who revoked it", () => {
    const table = new AccessTable()
    outcomes(table, makeKey("worker", "k1"), makeKey("worker", "k2"), makeKey("other", "k3"), revoke("worker", "k1"))
    assert.deepStrictEqual([table.holderOf("k1"), table.holderOf("k2")?.account.name], [undefined, "worker"])
    outcomes(table, revoke("worker"))
    assert.deepStrictEqual([table.account("worker"), table.holderOf("k2")], [undefined, undefined])
    assert.deepStrictEqual(["k1", "k2", "k3"].map((hash) => table.revocationOf(hash)?.by), ["ann", "ann", undefined])
    assert.strictEqual(table.holderOf("k3")?.account.name, "other")
  })

  it("the access table logs changed limits, except for entries of release 0.1", () => {
    const table = new AccessTable()
    const limits = { locks: 5, rate: 0 }
    outcomes(table, makeKey("worker", "k1"), { ...setRights("worker", "see"), limits } as AccessCommand)
    assert.notProperty(table.state.acts.at(-1), "limits")
    outcomes(table, { ...setRights("worker", "see"), limits, showsLimits: true } as AccessCommand)
    assert.deepStrictEqual(table.state.acts.at(-1)?.limits, limits)
  })

  it("the access table rejects invalid commands without changing state", () => {
    const table = new AccessTable()
    outcomes(table, makeKey("worker", "k1"))
    const before = table.digest()
    assert.deepStrictEqual(
      outcomes(
        table,
        makeKey("new", "k2", null),
        makeKey("anonymous", "k2"),
        makeKey("worker", "k2", ["see"]),
        makeKey("new", "k1"),
        setRights("nobody", "see"),
        setRights("worker", ...Array.from({ length: 65 }, (_, n) => `look:${n}`)),
        revoke("nobody"),
        revoke("worker", "k2")
      ),
      [
        "no-rights",
        "no-rights",
        "other-rights",
        "known-key",
        "no-such-account",
        "too-many-rights",
        "no-such-account",
        "no-such-key"
      ]
    )
    assert.strictEqual(table.digest(), before)
  })

  it("the access table resets the permissions of `anonymous` when authentication is enabled or disabled", () => {
    const table = new AccessTable()
    outcomes(table, setRights("anonymous", "look:*"), { _tag: "Close", ...asked })
    assert.deepStrictEqual([table.requiresAuthentication, table.account("anonymous")], [true, undefined])
    outcomes(table, setRights("anonymous", "see"))
    assert.deepStrictEqual(table.account("anonymous")?.may, ["see"])
    outcomes(table, { _tag: "Open", ...asked })
    assert.deepStrictEqual([table.requiresAuthentication, table.account("anonymous")], [false, undefined])
  })

  it("the access table enforces its size limits", () => {
    const table = new AccessTable()
    for (let n = 0; n < accountsMax; n++) table.apply(makeKey(`a${n}`, `k${n}`), n)
    assert.deepStrictEqual(outcomes(table, makeKey("one more", "x")), ["too-many-accounts"])
    const more = Array.from({ length: keysMax }, (_, n) => makeKey("a0", `more${n}`))
    assert.strictEqual(outcomes(table, ...more).at(-1), "too-many-keys")
    assert.strictEqual(table.state.acts.length, accessLogEntriesMax)
    assert.deepStrictEqual(table.state.acts.at(-1)?.keys, [`more${keysMax - 2}`])
  })
})

const Move = Schema.Struct({
  does: Schema.Literals(["make", "make again", "set", "revoke", "revoke one", "close", "open"]),
  who: Schema.Literals(["ann", "bob", "anonymous"]),
  may: Schema.Literals(["look:*", "acquire:a", "see"]),
  key: Schema.Literals(["k1", "k2", "k3", "k4"])
})

const commandOf = ({ does, key, may, who }: typeof Move.Type): AccessCommand => {
  switch (does) {
    case "make":
      return makeKey(who, key, [may])
    case "make again":
      return makeKey(who, key, null)
    case "set":
      return setRights(who, may)
    case "revoke":
      return revoke(who)
    case "revoke one":
      return revoke(who, key)
    case "close":
      return { _tag: "Close", ...asked }
    case "open":
      return { _tag: "Open", ...asked }
  }
}

describe("Access table snapshots", () => {
  it.prop("a restored access table behaves like the original for any command sequence", {
    before: Arbitrary.array(Arbitrary.schema(Move), { maxLength: 30 }),
    after: Arbitrary.array(Arbitrary.schema(Move), { maxLength: 30 })
  }, ({ after, before }) => {
    const table = new AccessTable()
    outcomes(table, ...before.map(commandOf))
    const { digest, state } = { digest: table.digest(), state: table.state }
    const rest = outcomes(table, ...after.map(commandOf))
    // A snapshot is not affected by later commands.
    const restored = new AccessTable(state)
    assert.strictEqual(restored.digest(), digest)
    assert.deepStrictEqual(outcomes(restored, ...after.map(commandOf)), rest)
    assert.strictEqual(restored.digest(), table.digest())
  }, { arbitrary: { runs: 200 } })
})
