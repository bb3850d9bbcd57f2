/**
 * In results that involve several locks, an account sees only those that it may read, and force-releases only those
 * that it may free.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Stream } from "effect"
import { Permissions } from "../../../src/access/Permissions.ts"
import type { LockPage } from "../../../src/api/LockEndpoints.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { guardEvents } from "../../../src/server/access/GuardedServices.ts"
import { eventsIn, makeEvents } from "../../../src/server/events/Events.ts"
import { accountWith, as, guarded, live, noWait, tagOf, withKey } from "./Accounts.ts"

const worker = withKey("worker")
const session = { ttlMs: 60_000, label: "says nothing" }

describe("Permissions within a prefix", () => {
  it("permissions within a prefix are reduced to disjoint names and prefixes", () => {
    const rights = new Permissions(["look:b/*", "acquire:b/c/*", "look:a", "free:b/x", "look:b/*", "look:c*", "see"])
    assert.deepStrictEqual(rights.within("look", "").toSorted(), ["a", "b/*", "c*"])
    assert.deepStrictEqual(rights.within("look", "b/c"), ["b/c*"])
    assert.deepStrictEqual(rights.within("acquire", "b").toSorted(), ["b/c/*", "b/x"])
    assert.deepStrictEqual(rights.within("look", "d"), [])
  })
})

describe("An account with several prefixes", () => {
  it.effect("an account with several prefixes lists its locks in name order, with any page size", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "look:c/*", "look:a/*", "look:b", "look:a/b/*", "look:z")
      const held = ["a/1", "a/2", "a/b/3", "b", "b2", "c", "c/4", "c/5", "d"]
      for (const name of held) yield* locks.acquire(name, { ...noWait, ...session })
      for (let limit = 1; limit <= 8; limit++) {
        for (const list of [locks.list, locks.search]) {
          const names: Array<string> = []
          let cursor: string | null = null
          do {
            const after: { readonly cursor?: string } = cursor === null ? {} : { cursor }
            const page: LockPage = yield* as(worker)(list({ consistency: "linearizable", limit, ...after }))
            assert.isAtMost(page.locks.length, limit)
            names.push(...page.locks.map(({ name }) => name))
            cursor = page.cursor
          } while (cursor !== null)
          assert.deepStrictEqual(names, ["a/1", "a/2", "a/b/3", "b", "c/4", "c/5"])
        }
      }
      const list = (prefix: string) => as(worker)(locks.list({ consistency: "stale", limit: 9, prefix }))
      assert.deepStrictEqual((yield* list("c")).locks.map(({ name }) => name), ["c/4", "c/5"])
      assert.strictEqual(yield* tagOf(list("d")), "Forbidden")
    }).pipe(Effect.provide(live)))

  it.effect("a search by an account with several prefixes redacts other names from `waitingOn`", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "look:c/*", "look:a")
      for (const name of ["b", "c/1", "c/2"]) yield* locks.acquire(name, { ...noWait, ...session })
      const { session: id } = yield* locks.openSession(session)
      yield* locks.acquire("a", { ...noWait, session: id })
      const waiting = { ...noWait, waitMs: 60_000 }
      yield* Effect.forkChild(locks.acquire("b", { ...waiting, session: id }), { startImmediately: true })
      yield* Effect.forkChild(locks.acquire("c/2", { ...waiting, ...session }), { startImmediately: true })
      const search = (order: "name" | "held" | "waiting", more = {}) =>
        locks.search({ consistency: "linearizable", limit: 9, order, ...more })
      const namesOf = (page: LockPage) => page.locks.map(({ name }) => name)
      assert.deepStrictEqual(namesOf(yield* as(worker)(search("name"))), ["a", "c/1", "c/2"])
      assert.sameMembers(namesOf(yield* as(worker)(search("held"))), ["a", "c/1", "c/2"])
      assert.deepStrictEqual(namesOf(yield* as(worker)(search("waiting"))), ["c/2"])
      assert.deepStrictEqual(namesOf(yield* as(worker)(search("held", { prefix: "c/", contains: "1" }))), ["c/1"])
      assert.strictEqual(yield* tagOf(as(worker)(search("name", { prefix: "d" }))), "Forbidden")
      assert.deepStrictEqual((yield* as(worker)(search("name"))).locks[0]?.waitingOn, [{ name: null }])
      assert.deepStrictEqual((yield* as(worker)(locks.explain("a", "stale"))).waitingOn, [{ name: null }])
      const [seen] = (yield* locks.search({ consistency: "stale", limit: 1 })).locks
      assert.deepStrictEqual(seen?.waitingOn, [{ name: "b", position: 1, label: session.label, owner: "" }])
    }).pipe(Effect.provide(live)))

  it.effect("an account with several prefixes receives events only for its own locks", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      const node = yield* RaftNode
      const events = guardEvents(yield* Guard, node.access, yield* makeEvents(node.events))
      yield* accountWith("worker", "look:c/*", "look:a")
      const watched = yield* as(worker)(events.watch({ prefix: "", after: "0.0" }))
      for (const name of ["b", "a", "ab", "c/1"]) yield* locks.acquire(name, { ...noWait, ...session })
      const told = yield* eventsIn(watched).pipe(
        Stream.flatMap(({ data }) => "name" in data ? Stream.make(data.name) : Stream.empty),
        Stream.take(2),
        Stream.runCollect
      )
      assert.deepStrictEqual([...told], ["a", "c/1"])
      assert.strictEqual(yield* as(worker)(tagOf(events.watch({ prefix: "b" }))), "Forbidden")
    }).pipe(Effect.provide(live)))
})

describe("A force-release", () => {
  // This session's client does not support revocation notices, so all its locks end together.
  const holdBoth = Effect.gen(function*() {
    const locks = yield* guarded
    const { session: id } = yield* locks.openSession(session)
    for (const name of ["a", "b"]) yield* locks.acquire(name, { ...noWait, session: id })
    return locks
  })
  const free = { label: "", withinMs: 1_000, scope: "lock" } as const

  it.effect("a force-release requires the permission for every lock that it ends", () =>
    Effect.gen(function*() {
      const locks = yield* holdBoth
      yield* accountWith("worker", "free:a")
      assert.deepStrictEqual((yield* as(worker)(locks.free("a", { ...free, dryRun: true }))).alsoEnds, [null])
      assert.strictEqual(yield* as(worker)(tagOf(locks.free("a", free))), "Forbidden")
      const acquire = { ...noWait, ...session, waitMs: 5_000, takeBackMs: 1_000 }
      assert.strictEqual(yield* as(worker)(tagOf(locks.acquire("a", acquire))), "Forbidden")
      const { session: id } = yield* as(worker)(locks.openSession(session))
      const answer = yield* Effect.callback<string>((resume) => {
        const asked = { _tag: "Acquire", lock: "a", owner: "", seq: 1, waitMs: 5_000, takeBackMs: 1_000 } as const
        const inSession = { ...locks.sessionOf(id, worker), seqDone: undefined, caller: worker }
        locks.perform(asked, inSession, ({ _tag }) => resume(Effect.succeed(_tag)))
      })
      assert.strictEqual(answer, "Forbidden")
      assert.notProperty(yield* locks.explain("a", "stale"), "notices")

      yield* accountWith("both", "free:a", "free:b")
      assert.deepStrictEqual((yield* as(withKey("both"))(locks.free("a", free))).alsoEnds, ["b"])
    }).pipe(Effect.provide(live)))
})

describe("A wait-for cycle", () => {
  it.effect("a wait-for cycle omits the names of locks that the caller may not read", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "acquire:a", "look:c")
      const waiting = { ...noWait, waitMs: 60_000 }
      const { session: mine } = yield* as(worker)(locks.openSession(session))
      const a = yield* as(worker)(locks.acquire("a", { ...noWait, session: mine }))
      const b = yield* as(noCredentials)(locks.acquire("b", { ...noWait, ...session }))
      const other = { ...waiting, ...session, holding: [{ name: "b", token: b.token }] }
      yield* Effect.forkChild(locks.acquire("a", other), { startImmediately: true })
      yield* accountWith("more", "acquire:b")
      const last = { ...waiting, ...session, holding: [{ name: "a", token: a.token }] }
      const fiber = yield* Effect.forkChild(as(withKey("more"))(locks.acquire("b", last)), { startImmediately: true })
      const error = yield* Effect.flip(Fiber.join(fiber))
      assert.strictEqual(error._tag, "Deadlock")
      if (error._tag !== "Deadlock") return
      assert.deepStrictEqual(error.circle.map(({ label, name }) => [name, label]), [
        ["b", "says nothing"],
        [null, null]
      ])
      assert.isTrue(Exit.isFailure(yield* Fiber.await(fiber)))
    }).pipe(Effect.provide(live)))
})
