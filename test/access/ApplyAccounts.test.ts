/** Declared accounts in the replicated state: the plan, the command, and the formats that it requires. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { AccessCommand } from "../../src/access/AccessCommand.ts"
import { type DeclaredAccount, mappingOf } from "../../src/access/AccessState.ts"
import { AccessTable } from "../../src/access/AccessTable.ts"
import { conflictsIn, planFor } from "../../src/access/AccountPlan.ts"
import { LockStore } from "../../src/node/LockStore.ts"
import type { Entry } from "../../src/raft/Entry.ts"

const sender = { request: "n/b/1", by: "ann", from: "" }
const pod = { issuer: "kubernetes", subject: "pod" }
const worker: DeclaredAccount = { account: "worker", may: ["see", "look:*"], limits: { rate: 5 }, identities: [pod] }
const makeKey: AccessCommand = { _tag: "MakeKey", ...sender, account: "worker", may: null, hash: "k", endsAt: null }

const applying = (ifChanges: number, put: ReadonlyArray<DeclaredAccount>, ...remove: Array<string>): AccessCommand => ({
  _tag: "ApplyAccounts",
  ...sender,
  put,
  remove,
  ifChanges
})

const withWorker = (): AccessTable => {
  const table = new AccessTable()
  table.applyAll([applying(0, [worker]), makeKey], 7)
  return table
}

const byPrefix = (account: string, subjectPrefix: string): DeclaredAccount => ({
  account,
  may: ["see"],
  identities: [mappingOf({ issuer: "kubernetes", subjectPrefix })]
})

describe("Subject prefixes", () => {
  const exact = { account: "exact", may: [], identities: [{ ...pod, subject: "ns:billing:worker" }] }
  const withPrefixes = () => {
    const table = new AccessTable()
    table.apply(applying(0, [byPrefix("all", "ns:"), exact, byPrefix("billing", "ns:billing:")]), 7)
    return table
  }

  it.each([
    ["ns:billing:worker", "exact"],
    ["ns:billing:worker2", "billing"],
    ["ns:billing:a/b:c", "billing"],
    [`ns:billing:${":".repeat(10_000)}`, "billing"],
    ["ns:billing-test:worker", "all"],
    ["ns:billing", "all"],
    ["ns:*", "all"],
    ["ns", undefined],
    ["*", undefined],
    ["NS:billing:worker", undefined],
    ["other:ns:billing:worker", undefined]
  ])("an exact subject wins, then the longest prefix (%#)", (subject, account) => {
    assert.strictEqual(withPrefixes().accountFor({ ...pod, subject })?.name, account)
  })

  it("a prefix does not match the subjects of another issuer", () => {
    assert.isUndefined(withPrefixes().accountFor({ issuer: "https://a", subject: "ns:billing:worker" }))
  })

  it("removing a mapping falls back to the next shorter prefix, and leaves the other mappings", () => {
    const table = withPrefixes()
    const remaining = ["exact", "billing", "all"].map((account) => {
      table.apply(applying(table.changes, [], account), 7)
      return table.accountFor(exact.identities[0]!)?.name
    })
    assert.deepStrictEqual(remaining, ["billing", "all", undefined])
  })

  it("the same prefix in two accounts is a conflict, but a longer prefix is not", () => {
    assert.lengthOf(conflictsIn([byPrefix("a", "ns:"), byPrefix("b", "ns:"), byPrefix("c", "ns:c:")]), 1)
  })
})

describe("The plan for applying declared accounts", () => {
  it("the plan is empty if a declaration differs only in order, repetition and limits of 0", () => {
    const same = { ...worker, may: ["look:*", "see", "see"], limits: { locks: 0, rate: 5 } }
    assert.deepStrictEqual(planFor(withWorker().state.accounts, [same], true), { changes: [], unlisted: [] })
  })

  it.each([{ may: ["see"] }, { limits: {} }, { limits: { rate: 6 } }, { identities: [] }])(
    "the plan contains a change for an account whose declaration differs by %j",
    (other) => assert.lengthOf(planFor(withWorker().state.accounts, [{ ...worker, ...other }], false).changes, 1)
  )

  it("the plan of an apply removes an undeclared account only with prune", () => {
    const { accounts } = withWorker().state
    assert.deepStrictEqual(planFor(accounts, [], false), { changes: [], unlisted: accounts })
    assert.deepStrictEqual(planFor(accounts, [], true).changes, [{
      account: "worker",
      before: worker,
      after: null,
      revokedKeys: 1
    }])
  })

  it("the plan of an apply has a conflict only if an account that is kept has the same issuer and subject", () => {
    const { accounts } = withWorker().state
    assert.include(conflictsIn([{ ...worker, account: "new" }], accounts)[0]?.message, "mapped to the account worker")
    assert.isEmpty(conflictsIn([{ account: "new", may: [], identities: [{ ...pod, issuer: "https://a" }] }], accounts))
  })
})

describe("The ApplyAccounts command", () => {
  it("ApplyAccounts replaces permissions, limits and identities, keeps keys, and logs the change", () => {
    const table = withWorker()
    table.apply(applying(2, [{ account: "worker", may: ["admin"] }]), 9)
    assert.deepStrictEqual(table.holderOf("k")?.account, {
      name: "worker",
      madeAt: 7,
      may: ["admin"],
      keys: [{ hash: "k", madeAt: 7, endsAt: null }]
    })
    assert.isUndefined(table.accountFor(pod))
    assert.deepInclude(table.state.acts.at(-1), { does: "set-rights", limits: { rate: 0 }, identities: [] })
  })

  it("the ApplyAccounts command changes nothing if another change came first", () => {
    const table = withWorker()
    const before = table.digest()
    const { replies, revoked } = table.applyAll([applying(1, [], "worker")], 9)
    assert.deepStrictEqual([replies[0]?.reply, revoked], [{ _tag: "AccessRefused", reason: "conflict" }, []])
    assert.strictEqual(table.digest(), before)
  })

  it("the ApplyAccounts command moves an identity to an account that is listed before its former one", () => {
    const table = withWorker()
    table.apply(applying(2, [{ ...worker, account: "new" }, { account: "worker", may: ["see"] }]), 9)
    assert.strictEqual(table.accountFor(pod)?.name, "new")
  })

  it("the ApplyAccounts command revokes the keys, identities and sessions of a removed account", () => {
    const table = withWorker()
    const { revoked } = table.applyAll([applying(2, [], "worker")], 9)
    assert.deepStrictEqual(revoked, [{ account: "worker", by: "ann", isNow: false }])
    assert.deepStrictEqual([table.holderOf("k"), table.accountFor(pod)], [undefined, undefined])
  })

  it("removing an account's last identity revokes its sessions only if the account has no key", () => {
    const unmap = (table: AccessTable, changes: number) =>
      table.applyAll([applying(changes, [{ account: "worker", may: ["see"] }])], 9).revoked
    assert.deepStrictEqual(unmap(withWorker(), 2), [])
    const withoutKey = withWorker()
    withoutKey.apply({ _tag: "Revoke", ...sender, account: "worker", key: "k" }, 8)
    assert.deepStrictEqual(unmap(withoutKey, 3), [{ account: "worker", by: "ann", isNow: false }])
  })

  it("an account with identities keeps its sessions when its last key is revoked", () => {
    const { replies, revoked } = withWorker().applyAll([{ _tag: "Revoke", ...sender, account: "worker", key: "k" }], 9)
    assert.deepStrictEqual([replies[0]?.reply._tag, revoked], ["AccessChanged", []])
  })

  it("the first ApplyAccounts raises the snapshot format, and its mappings survive a snapshot", () => {
    const newStore = () => Effect.runSync(Effect.provide(LockStore, LockStore.layer, { local: true }))
    const store = newStore()
    const commit = (command: AccessCommand) => {
      // A copy, so that the store decodes it as a follower would.
      const bytes = store.encode([command], { wallMillis: 7, historyMax: 10 }).slice()
      store.apply({ index: 1, term: 1, time: 0, payload: { _tag: "Command", bytes } } as Entry)
      return store.format()
    }
    assert.deepStrictEqual(commit({ _tag: "Close", ...sender }), 3)
    assert.deepStrictEqual(commit(applying(1, [worker])), 5)
    assert.deepStrictEqual(commit(applying(2, [byPrefix("team", "team:")])), 6)
    const [restored, snapshot] = [newStore(), store.snapshot()]
    const loader = restored.restoring()
    for (let block = snapshot.next(); block !== null; block = snapshot.next()) loader.add(block)
    loader.install()
    assert.deepStrictEqual([restored.format(), restored.access().accountFor(pod)?.name], [6, "worker"])
    assert.strictEqual(restored.access().accountFor({ ...pod, subject: "team:a" })?.name, "team")
    assert.strictEqual(restored.access().digest(), store.access().digest())
  })
})
