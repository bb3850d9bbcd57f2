/** Tests which checks precede each lock operation, and what reaches the lock service and the caller. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { Permissions } from "../../../src/access/Permissions.ts"
import type { LockPage } from "../../../src/api/LockEndpoints.ts"
import { Deadlock, NoLeader, Overloaded } from "../../../src/api/Problems.ts"
import { ClientMemory, CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import type { SessionContext } from "../../../src/server/locks/SessionOperations.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { stub } from "../../support/Stub.ts"
import { denial, makeGuard } from "./ScriptedGuard.ts"

const setUp = Effect.fnUntraced(function*(may: ReadonlyArray<string> | null = null, service: object = {}) {
  const [scripted, settled, canceled] = [makeGuard(may), vi.fn(), vi.fn()]
  const perform = vi.fn((_operation: object, _session: object, _settle: (result: object) => void) => canceled)
  const inner = stub<Locks["Service"]>({ perform, isWaiting: () => Effect.succeed(false), ...service })
  const locks = yield* GuardedLocks.make.pipe(
    Effect.provide(serverDefaults),
    Effect.provideService(Guard, stub<Guard["Service"]>(scripted.guard)),
    Effect.provideService(Locks, inner)
  )
  return {
    ...scripted,
    locks,
    perform,
    settled: settled.mock.calls,
    canceled: canceled.mock.calls,
    start: (operation: object, session = {}) => locks.perform(operation as never, stub(session), settled),
    started: () => perform.mock.calls.map(([operation]) => operation),
    reply: (result: object) => perform.mock.lastCall![2](result)
  }
})

const acquire = { _tag: "Acquire", lock: "a", owner: "", waitMs: 1_000 }
const granted = { _tag: "Granted" }
const queued = { isWaiting: () => Effect.succeed(true) }
const stepOf = (...changes: ReadonlyArray<string>) => ({
  changes: changes.map((change) => change.split(" ")).map(([_tag, lock]) => ({ _tag, lock }))
})

it.effect.each(
  [
    [{ _tag: "Transact", ...stepOf("Take a") }, "Overloaded"],
    [{ _tag: "TransactBatch", steps: [stepOf("Take a")] }, "Overloaded"],
    [{ _tag: "KeyTxn" }, "Overloaded"],
    [{ ...acquire, takeBackMs: 1_000 }, "Overloaded"],
    [acquire, undefined]
  ] as const
)(
  "if the permissions change while %j is queued, its second check fails with %s",
  ([operation, expected]) =>
    Effect.gen(function*() {
      const { guard, perform, start } = yield* setUp(["acquire:*"])
      start(operation)
      const { reauthorize } = perform.mock.lastCall![1] as Required<SessionContext>
      assert.isNull(reauthorize())
      guard.permissionsOf.mockReturnValue(new Permissions(["acquire:b"]))
      assert.strictEqual(reauthorize()?._tag, expected)
    })
)

describe("An operation on a node with an unconfirmed access table", () => {
  const unconfirmed = Effect.map(setUp(), (context) => {
    context.guard.isConfirmed.mockReturnValue(false)
    return { ...context, confirm: (error: NoLeader | null) => context.guard.confirm.mock.lastCall![2](error) }
  })

  it.effect.each(
    [
      [{ _tag: "RenewSession" }, true],
      [acquire, false],
      [{ _tag: "Transact", ...stepOf("Update a") }, true],
      [{ _tag: "Transact", ...stepOf("Update a", "Take b") }, false],
      [{ _tag: "TransactBatch", steps: [stepOf("Update a")] }, true],
      [{ _tag: "TransactBatch", steps: [stepOf("Update a"), stepOf("Take b")] }, false]
    ] as const
  )(
    "%j starts after the confirmation, and only keeps a lease: %s",
    ([operation, keepsLease]) =>
      Effect.gen(function*() {
        const { canceled, checks, confirm, guard, start, started } = yield* unconfirmed
        const cancel = start(operation)
        expect([checks, started(), guard.confirm.mock.lastCall![1]]).toEqual([[], [], keepsLease])
        confirm(null)
        cancel("disconnected")
        expect([started(), canceled]).toEqual([[operation], [["disconnected"]]])
      })
  )

  it.effect("a failed confirmation starts nothing, and only a release or EndSession survives its cancellation", () =>
    Effect.gen(function*() {
      const [{ confirm, settled, start, started }, error] = [yield* unconfirmed, new NoLeader({})]
      start(acquire)
      confirm(error)
      for (const result of [error, null]) {
        assert.isEmpty(started())
        for (const _tag of ["Acquire", "Release", "EndSession"]) {
          start({ _tag })("detached")
          confirm(result)
        }
      }
      expect([settled, started()]).toEqual([[[error]], [{ _tag: "Release" }, { _tag: "EndSession" }]])
    }))

  it.effect("an exempt caller needs neither a confirmation nor a check", () =>
    Effect.gen(function*() {
      const { checks, guard, start, started } = yield* unconfirmed
      guard.isExempt.mockReturnValue(true)
      start(acquire)
      expect([checks, started()]).toEqual([[], [acquire]])
    }))
})

describe("An acquire", () => {
  it.effect.each([
    { fields: {}, needs: ["Acquire a"], audits: 0 },
    { fields: { takeBackMs: 5, waitMs: 0 }, needs: ["Acquire a", "free a"], audits: 0 },
    { fields: { takeBackMs: 5 }, needs: ["Acquire a", "free a"], audits: 1 }
  ])("an acquire with $fields needs $needs until its reply", ({ audits, fields, needs }) =>
    Effect.gen(function*() {
      const { audited, checks, reply, settled, start, started, watches } = yield* setUp(["free:a", "acquire:b"])
      start({ ...acquire, ...fields })
      expect([checks, [...watches.keys()]]).toEqual([needs, needs])
      expect(started()).toEqual([{ ...acquire, ...fields, mayEnd: fields.takeBackMs && ["a"] }])
      expect(audited()).toEqual(audits ? [{ does: "Acquire", to: { lock: "a", takeBackMs: 5 }, outcome: "begun" }] : [])
      reply(granted)
      expect([settled, watches.size]).toEqual([[[granted]], 0])
    }))

  it.effect.each(["reply", "denial"])(
    "a detached waiter counts against the memory budget until its %s",
    (end) =>
      Effect.gen(function*() {
        const memory = new ClientMemory(1e6)
        const { reply, start, watches } = yield* Effect.provideService(setUp(), CurrentClientMemory, memory)
        const cancel = start({ ...acquire, value: "v".repeat(4_000) })
        cancel("detached")
        assert.isAbove(memory.totalBytes, 4_000)
        if (end === "denial") watches.get("Acquire a")!()
        reply(granted)
        cancel("detached")
        assert.strictEqual(memory.totalBytes, 0)
      })
  )

  it.effect("an acquire with an immediate reply leaves no permission watch", () =>
    Effect.gen(function*() {
      const { perform, start, watches } = yield* setUp()
      perform.mockImplementation((_operation, _session, settle) => (settle(granted), vi.fn()))
      start(acquire)
      assert.isEmpty(watches)
    }))

  it.effect.each([
    { isDetached: false, keepsGrant: false },
    { isDetached: true, keepsGrant: false },
    { isDetached: false, keepsGrant: true }
  ])(
    "a lost permission ends the wait, and no grant is reported afterward: %j",
    ({ isDetached, keepsGrant }) =>
      Effect.gen(function*() {
        const { canceled, perform, settled, start, started, watches } = yield* setUp(null, queued)
        const cancel = start(acquire, { keepsGrant })
        if (isDetached) cancel("detached")
        watches.get("Acquire a")!()
        yield* TestClock.adjust(0)
        expect([canceled, watches.size, started().length]).toEqual([[["denied"]], 0, keepsGrant ? 2 : 1])
        perform.mock.calls[0]![2](granted)
        expect(settled).toEqual(isDetached ? [] : [[denial]])
      })
  )

  it.effect.each([["Granted", [["denied"]]], ["LockHeld", []]] as const)(
    "a denied waiter leaves the queue with a plain retry, whose reply %s leads to the cancellations %j",
    ([_tag, cancellations]) =>
      Effect.gen(function*() {
        const { canceled, denied, reply, settled, start, started } = yield* setUp(null, queued)
        denied.add("free a").add("Release a")
        start({ ...acquire, takeBackMs: 5 })
        start({ _tag: "Release", lock: "a" })
        yield* TestClock.adjust(0)
        reply({ _tag })
        expect([started(), canceled, settled]).toEqual([[{ ...acquire, waitMs: 0 }], cancellations, [
          [denial],
          [denial]
        ]])
      })
  )

  it.effect.each([true, false])(
    "the rate limit rejects only a new acquire (already queued: %s)",
    (isQueued) =>
      Effect.gen(function*() {
        const { guard, start, started, watches } = yield* setUp(null, { ...queued, hasClaimHere: () => isQueued })
        guard.checkRate.mockImplementation((_, isResumption) => isResumption!() ? null : new Overloaded({}))
        start({ _tag: "RenewSession" })
        assert.isEmpty(watches)
        start(acquire)
        yield* TestClock.adjust(0)
        expect(started()).toEqual([{ _tag: "RenewSession" }, ...isQueued ? [acquire] : []])
      })
  )
})

describe("A transaction", () => {
  it.effect("a transaction or first step with a denied or rate-limited Take does not start", () =>
    Effect.gen(function*() {
      const [{ denied, guard, settled, start, started }, limited] = [yield* setUp(), new Overloaded({})]
      denied.add("Acquire b")
      start({ _tag: "Transact", ...stepOf("Take a", "Take b") })
      start({ _tag: "TransactBatch", steps: [stepOf("Take b"), stepOf("Take a")] })
      guard.checkRate.mockReturnValue(limited)
      start({ _tag: "Transact", ...stepOf("Take a") })
      expect([started(), settled.flat()]).toEqual([[], [denial, { _tag: "BatchTransacted", steps: [] }, limited]])
    }))

  it.effect.each(
    [
      [{ _tag: "BatchTransacted", steps: [{}, {}] }, []],
      [{ _tag: "BatchTransacted", steps: [{}] }, [2]],
      [{ _tag: "NoLeader" }, [3]],
      [{ _tag: "OutcomeUnknown" }, []]
    ] as const
  )(
    "a batch ends before its denied step, and the result %j refunds %j acquires",
    ([result, refunds]) =>
      Effect.gen(function*() {
        const { denied, guard, reply, settled, start, started } = yield* setUp()
        denied.add("Acquire b")
        const steps = [stepOf("Take a"), stepOf("Release b", "Take c", "Take d")]
        start({ _tag: "TransactBatch", steps: [...steps, stepOf("Take b"), stepOf("Take e")] })
        reply(result)
        expect([started(), settled]).toEqual([[{ _tag: "TransactBatch", steps }], [[result]]])
        expect(guard.refundRate.mock.calls.map(([, count]) => count)).toEqual(refunds)
      })
  )
})

describe("A read", () => {
  const page = { locks: [], cursor: null }
  const call = (locks: object, method: string, ...args: ReadonlyArray<unknown>): Effect.Effect<object, Error> =>
    Reflect.get(locks, method)(...args)

  it.effect.each<readonly [method: string, argument: unknown, check: string]>([
    ...["check", "holders", "claim", "get", "explain", "history"].map((name) => [name, "a", `${name} a`] as const),
    ...["session", "readKeys", "sessions"].map((name) => [name, {}, name] as const),
    ["keys", ["a", "b"], "keys b"],
    ["list", {}, "list *"],
    ["list", { prefix: "a" }, "list a*"],
    ["search", {}, "search *"],
    ["search", { prefix: "a" }, "search a*"]
  ])(
    "%s of %j requires a confirmed access table and the check %s",
    ([method, argument, check]) =>
      Effect.gen(function*() {
        const read = vi.fn((_argument: unknown) => Effect.succeed(page))
        const { checks, denied, guard, locks } = yield* setUp(null, { [method]: read })
        guard.isConfirmed.mockReturnValue(false)
        expect([yield* call(locks, method, argument), checks[0]]).toEqual([page, "confirmation"])
        expect(read.mock.lastCall![0]).toEqual(argument)
        denied.add(check)
        assert.strictEqual(yield* Effect.flip(call(locks, method, argument)), denial)
      })
  )

  it.effect("a stale read needs no confirmation, and a read by an exempt caller needs no check", () =>
    Effect.gen(function*() {
      const { checks, guard, locks } = yield* setUp(null, { get: () => Effect.void })
      guard.isConfirmed.mockReturnValue(false)
      yield* locks.get("a", "stale")
      guard.isExempt.mockReturnValue(true)
      yield* locks.get("b", "linearizable")
      expect(checks).toEqual(["get a"])
    }))

  it.effect("a listing and a search omit a scope that is revoked while they wait for the leader's confirmation", () =>
    Effect.gen(function*() {
      const read = vi.fn(() => Effect.succeed({ locks: [], cursor: null }))
      const { guard, locks } = yield* setUp(null, { list: read, search: read })
      guard.isConfirmed.mockImplementation(() => {
        guard.permissionsOf.mockReturnValue(new Permissions(["look:a*"]))
        return false
      })
      const both = new Permissions(["look:a*", "look:b*"])
      guard.permissionsOf.mockReturnValue(both)
      yield* locks.list(stub({ limit: 10 }))
      guard.permissionsOf.mockReturnValue(both)
      yield* locks.search(stub({ limit: 10 }))
      expect(read.mock.calls).toEqual([[{ limit: 10, prefix: "a" }], [{ limit: 10, within: ["a*"] }]])
    }))

  it.effect.each([1, 2, 3, 4, 9])(
    "pages of %d locks list each permitted lock once, and no other lock",
    (size) =>
      Effect.gen(function*() {
        const list = ({ cursor = "", limit = 0, prefix = "" }) => {
          const names = "a a1 b b1 b2 c1 d d1 e1".split(" ").filter((name) => name.startsWith(prefix) && name > cursor)
          const locks = names.slice(0, limit).map((name) => ({ name }))
          return Effect.succeed({ locks, cursor: names.length > limit ? names[limit - 1] : null })
        }
        const { locks } = yield* setUp(["e*", "d", "c", "b*", "a"].map((name) => `look:${name}`), { list })
        const expected = ["a", "b", "b1", "b2", "d", "e1"]
        for (let after: object | null = {}; after !== null;) {
          const { cursor, locks: found }: LockPage = yield* locks.list(stub({ limit: size, ...after }))
          expect(found.map(({ name }) => name)).toEqual(expected.splice(0, size))
          assert.strictEqual(cursor === null, expected.length === 0)
          after = cursor === null ? null : { cursor }
        }
      })
  )

  it.effect.each([[null, "b"], [["free:a*"], null]] as const)(
    "with the permissions %j, results show the lock b as %j",
    ([may, shown]) =>
      Effect.gen(function*() {
        const steps = ["a", "b", null].map((name) => ({ name, label: name, token: 1 }))
        const { audited, locks, reply, settled, start } = yield* setUp(may, {
          explain: (name: string) => Effect.succeed(name === "a" ? { circle: steps, waitingOn: steps } : {}),
          free: () => Effect.succeed({ alsoEnds: ["a", "b"] })
        })
        const names = ["a", shown, null]
        const circle = names.map((name) => ({ name, label: name, token: 1 }))
        expect(yield* locks.explain("a", "stale")).toMatchObject({ circle, waitingOn: names.map((name) => ({ name })) })
        expect(yield* locks.explain("a1", "stale")).toEqual({})
        for (const dryRun of [true, false]) {
          expect(yield* locks.free("a", stub({ dryRun }))).toEqual({ alsoEnds: ["a", shown] })
        }
        expect(audited()).toMatchObject([{ does: "free", to: { lock: "a", dryRun: false, alsoEnds: ["a", "b"] } }])
        start(acquire)
        reply(new Deadlock({ circle: steps }))
        expect(settled[0]![0].circle).toEqual(circle)
      })
  )
})
