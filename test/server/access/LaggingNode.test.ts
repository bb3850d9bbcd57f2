/** Tests the guard of a node with a cluster key, whose access table may be older than the leader's. */
import { assert, describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { RequestFailed } from "../../../src/node/NodeErrors.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { makeAccessSync } from "../../../src/server/access/AccessTableCatchUp.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { PresentedToken } from "../../../src/server/identity/PresentedToken.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { stub } from "../../support/Stub.ts"
import { makeLogs } from "../../transport/Logs.ts"
import { operator, withKey } from "./Accounts.ts"

const worker = withKey("worker")

const setUp = Effect.gen(function*() {
  const table = new AccessTable()
  const apply = (command: object) => table.apply({ request: "", by: "", from: "", ...command } as never, 0)
  apply({
    _tag: "MakeKey",
    account: "worker",
    may: ["look:a", "see"],
    hash: "worker",
    endsAt: null,
    limits: { rate: 1 }
  })
  const leader = { queries: 0, delayMillis: 10, changes: 1, failure: null as RequestFailed["reason"] | null }
  const status = { leaderId: "n2" as string | null, lastApplied: 1, waitsFor: "Start n3." }
  const syncAccess = Effect.gen(function*() {
    leader.queries += 1
    yield* Effect.sleep(leader.delayMillis)
    return leader.failure === null ? leader.changes : yield* new RequestFailed({ reason: leader.failure })
  })
  const node = Layer.succeed(
    RaftNode,
    stub({ access: () => table, freshness: { currentSince: null }, status: Effect.succeed(status), syncAccess })
  )
  const services = [node, serverDefaults, Layer.succeed(ClusterKeys, Effect.succeed([]))] as const
  const guard = Context.get(yield* makeLogs().keep(Layer.build(Layer.provide(Guard.layer, [...services]))), Guard)
  return { apply, guard, leader, status, table, ...yield* Effect.provide(makeAccessSync(true), [node, serverDefaults]) }
})

/** Runs an effect while the clock advances. Returns its duration, and `done` or its error. */
const outcomeOf = Effect.fnUntraced(function*(effect: Effect.Effect<unknown, { _tag: string; detail: string }>) {
  const text = Effect.match(effect, { onSuccess: () => "done", onFailure: ({ _tag, detail }) => `${_tag}: ${detail}` })
  const fiber = yield* Effect.forkChild(text, { startImmediately: true })
  for (let millis = 0; millis < 2_500; millis += 10) {
    const exit = fiber.pollUnsafe()
    if (exit !== undefined) return `${millis} ms, ${yield* exit}`
    yield* TestClock.adjust(10)
  }
  return "pending"
})

describe("Catching up with the leader", () => {
  const behind = "NoLeader: This node is still behind its cluster."

  it.effect("unknown keys share at most ten queries per second, and known callers need no query", () =>
    Effect.gen(function*() {
      const { leader, syncFor } = yield* setUp
      const withToken = stub<Caller>({ token: { verify: () => Effect.void, ignoredBecause: null } })
      for (const caller of [operator, worker, withToken]) expect(yield* outcomeOf(syncFor(caller))).toBe("0 ms, done")
      expect(yield* outcomeOf(syncFor(withKey("new")))).toBe("10 ms, done")
      const several = Effect.forEach(["a", "b", "c"].map(withKey), syncFor, { concurrency: "unbounded" })
      for (const queries of [2, 3]) {
        expect([yield* outcomeOf(several), leader.queries]).toEqual(["100 ms, done", queries])
      }
    }))

  it.effect("a caller waits up to two seconds for the leader's changes", () =>
    Effect.gen(function*() {
      const { apply, isCurrent, leader, syncFor } = yield* setUp
      leader.changes = 2
      expect([yield* outcomeOf(syncFor(noCredentials)), isCurrent()]).toEqual([`2010 ms, ${behind}`, false])
      yield* Effect.forkChild(Effect.delay(Effect.sync(() => apply({ _tag: "Close" })), 45))
      expect([yield* outcomeOf(syncFor(withKey("new"))), isCurrent()]).toEqual(["50 ms, done", false])
    }))

  it.effect.each([undefined, new PresentedToken("foreign")])(
    "a caller without valid credentials is rejected until the node has applied the first entry (case %#)",
    (token) =>
      Effect.gen(function*() {
        const [{ status, syncFor }, caller] = [yield* setUp, { ...noCredentials, token }]
        status.lastApplied = 0
        expect(yield* outcomeOf(syncFor(caller))).toBe(`10 ms, ${behind}`)
        status.lastApplied = 1
        for (const millis of [100, 0]) expect(yield* outcomeOf(syncFor(caller))).toBe(`${millis} ms, done`)
      })
  )

  it.effect.each([["n2", 10, 10], ["n2", 1_000, 250], [null, 10, 0]] as const)(
    "with the leader %s, which responds after %d ms, a known key waits %d ms for a newer table",
    ([leaderId, delayMillis, millis]) =>
      Effect.gen(function*() {
        const { guard, leader, status } = yield* setUp
        status.leaderId = leaderId
        leader.delayMillis = delayMillis
        expect(yield* outcomeOf(guard.catchUpFor(worker))).toBe(`${millis} ms, done`)
        expect([worker, operator].map(guard.isConfirmed)).toEqual([millis === 10, true])
      })
  )
})

describe("A confirmation", () => {
  const outdated = "10 ms, NoLeader: This node's state is out of date. Use another node."

  it.effect.each(
    [["keys", "10 ms, done"], ["holders", "10 ms, done"], ["free", outdated], ["get", `${outdated} Start n3.`]] as const
  )("if the leader cannot send its newer table, %s ends after %s", ([operation, outcome]) =>
    Effect.gen(function*() {
      const { guard, leader } = yield* setUp
      leader.changes = 2
      expect(yield* outcomeOf(guard.awaitConfirmation(worker, operation))).toBe(outcome)
      assert.isFalse(guard.isConfirmed(worker))
    }))

  it.effect.each([["overloaded", "Overloaded"], ["outcome-unknown", "NoLeader"]] as const)(
    "a query that fails as %s rejects even a request that keeps a lease, with %s",
    ([failure, tag]) =>
      Effect.gen(function*() {
        const { guard, leader } = yield* setUp
        leader.failure = failure
        assert.include(yield* outcomeOf(guard.awaitConfirmation(worker, "keys")), tag)
      })
  )

  it.effect.each([
    { caller: worker, change: { _tag: "Close" }, isRetried: false },
    { caller: worker, change: { _tag: "SetRights", account: "worker", may: ["look:asee"] }, isRetried: true },
    { caller: worker, change: { _tag: "Revoke", account: "worker", key: null }, isRetried: false },
    { caller: noCredentials, change: { _tag: "Close" }, isRetried: false },
    { caller: noCredentials, change: { _tag: "SetRights", account: "anonymous", may: ["see"] }, isRetried: true },
    { caller: noCredentials, change: { _tag: "Open" }, isRetried: true }
  ])(
    "after $change, a request with the key $caller.key must be retried: $isRetried",
    ({ caller, change, isRetried }) =>
      Effect.gen(function*() {
        const { apply, guard } = yield* setUp
        yield* outcomeOf(guard.catchUpFor(caller))
        if (change._tag !== "Close") apply({ _tag: "Close" })
        yield* Effect.forkChild(Effect.delay(Effect.sync(() => apply(change)), 5))
        expect(yield* outcomeOf(guard.awaitConfirmation(caller, "free"))).toBe(isRetried ? outdated : "10 ms, done")
      })
  )
})

describe("Keys and accounts", () => {
  it.effect("the guard records callers without a key, admitted or not, and the last use of valid keys", () =>
    Effect.gen(function*() {
      const { apply, guard } = yield* setUp
      assert.isNotNull(guard.authorize({ ...noCredentials, from: "early" }, "get", "a"))
      yield* outcomeOf(guard.catchUpFor(noCredentials))
      assert.isNull(guard.authorize({ ...noCredentials, from: "late" }, "get", "a"))
      apply({ _tag: "MakeKey", account: "other", may: ["see"], hash: "other", endsAt: null })
      const keys = ["worker", "other", "unknown"]
      for (const key of keys) guard.authorize({ ...withKey(key), from: key }, "get", "a")
      expect(guard.unauthenticatedCallers()?.callers).toMatchObject([{ from: "early" }, { from: "late" }])
      expect(keys.map(guard.lastUseOf)).toEqual([20, 20, null])
    }))

  it.effect("a key is valid until the millisecond of its expiry", () =>
    Effect.gen(function*() {
      const { apply, guard } = yield* setUp
      apply({ _tag: "MakeKey", account: "brief", may: ["see"], hash: "brief", endsAt: 1 })
      assert.isNull(guard.authorize(withKey("brief"), "status"))
      yield* TestClock.adjust(1)
      assert.isNotNull(guard.authorize(withKey("brief"), "status"))
    }))

  it.effect.each([["free:*", true], ["acquire:*", false], ["free:S*", false]] as const)(
    "an account with %s is unrestricted: %s",
    ([permission, isUnrestricted]) =>
      Effect.gen(function*() {
        const { apply, guard } = yield* setUp
        apply({ _tag: "SetRights", account: "worker", may: [permission] })
        assert.strictEqual(guard.permissionsOf(worker) === null, isUnrestricted)
      })
  )

  it.effect("a refund allows another acquire, and only a caller with an account has a rate limit", () =>
    Effect.gen(function*() {
      const { guard } = yield* setUp
      const callers = [worker, operator, noCredentials]
      for (const _ of [1, 2]) {
        expect([...callers, worker].map((caller) => guard.checkRate(caller))).toMatchObject([null, null, null, {
          _tag: "Overloaded"
        }])
        for (const caller of callers) guard.refundRate(caller, 1)
      }
    }))
})

describe("A caller without a key", () => {
  it.effect.each([
    { hints: { needsKey: "key" }, details: ["key", "key"] },
    { hints: { needsKey: "key", needsAdminKey: "admin" }, details: ["key", "admin"] },
    { hints: { needsKey: "key", token: { ignoredBecause: "issuer" } }, details: ["issuer", "issuer"] }
  ])("a denial uses the most specific of $hints", ({ details, hints }) =>
    Effect.gen(function*() {
      const [{ guard }, caller] = [yield* setUp, stub<Caller>({ ...noCredentials, ...hints })]
      expect([guard.authorize(caller, "status")?.detail, guard.authorize(caller, "makeKey")?.detail]).toEqual(details)
    }))

  it.effect.each([["look:a", false], ["acquire:a", true]] as const)(
    "if `anonymous` has %s, the caller may read, and may use a session: %s",
    ([permission, mayRenew]) =>
      Effect.gen(function*() {
        const { apply, guard } = yield* setUp
        apply({ _tag: "Close" })
        apply({ _tag: "SetRights", account: "anonymous", may: [permission] })
        assert.isNull(guard.authorize(noCredentials, "get", "a"))
        assert.strictEqual(guard.authorize(noCredentials, "RenewSession") === null, mayRenew)
      })
  )

  it.effect("an identity token has the permissions of its account only if it is valid and was sent privately", () =>
    Effect.gen(function*() {
      const { guard, table } = yield* setUp
      const callerWith = (resolved: unknown, isPrivate = true) =>
        stub<Caller>({ ...noCredentials, isPrivate, token: { ignoredBecause: null, resolve: () => resolved } })
      const account = table.account("worker")
      const callers = [callerWith(account), callerWith("expired"), callerWith(account, false)]
      expect(callers.map((caller) => guard.authorize(caller, "get", "a")?.detail))
        .toEqual([undefined, "expired", expect.stringContaining("unencrypted")])
      expect([...callers, operator].map((caller) => guard.permissionsOf(caller)?.within("look", "")))
        .toEqual([["a"], [], [], undefined])
      assert.strictEqual(guard.authorize(callers[0]!, "makeKey")?._tag, "Forbidden")
    }))
})
