/** Session operations on the guarded lock service, as used by a port that chooses its own session hashes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import { SessionHash } from "../../../src/lock/Identifiers.ts"
import type { LockReply } from "../../../src/lock/LockReply.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import type { Cancel } from "../../../src/server/locks/Cancellation.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import type { SessionOperation } from "../../../src/server/locks/SessionOperations.ts"
import { accountWith, as, change, guarded, live, noWait, withKey } from "./Accounts.ts"

const worker = withKey("worker")
const session = SessionHash.make("chosen by the port")
const implicitSession = { ttlMs: 10_000, label: "a program" }
const acquire = { _tag: "Acquire", lock: "jobs/a", owner: "", waitMs: 0, implicitSession } as const

const ask = ({ perform }: Locks["Service"], caller: Caller, operation: SessionOperation) =>
  Effect.callback<LockReply | Error & { readonly _tag: string }>((resume) => {
    perform(operation, { session, seqDone: undefined, caller }, (answer) => resume(Effect.succeed(answer)))
  })

const tagOf = (...asked: Parameters<typeof ask>) => Effect.map(ask(...asked), ({ _tag }) => _tag)

describe("A port that chooses its session hashes", () => {
  it.effect("a port with its own session hashes can acquire in one step, renew, and release by token", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "acquire:jobs/*", "look:*")
      const granted = yield* ask(locks, worker, acquire)
      if (granted._tag !== "Granted" || !("token" in granted)) return assert.fail(granted._tag)
      const { holders } = yield* locks.get("jobs/a", "linearizable")
      assert.deepInclude(holders[0], { label: "a program", account: "worker", token: granted.token })
      yield* TestClock.adjust("8 seconds")
      assert.strictEqual(yield* tagOf(locks, worker, { _tag: "RenewSession" }), "SessionRenewed")
      yield* TestClock.adjust("8 seconds")
      assert.isTrue(yield* locks.check("jobs/a", granted.token))
      const release = { _tag: "Release", lock: "jobs/a", token: granted.token } as const
      assert.strictEqual(yield* tagOf(locks, worker, release), "Released")
      assert.isFalse(yield* locks.check("jobs/a", granted.token))
    }).pipe(Effect.provide(live)))

  it.effect("a one-step acquire leaves no session behind if the lock is held or the caller is denied", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* accountWith("worker", "acquire:jobs/*")
      yield* locks.acquire("jobs/a", { ...noWait, ttlMs: 60_000, label: "" })
      assert.strictEqual(yield* tagOf(locks, worker, acquire), "LockHeld")
      assert.strictEqual(yield* tagOf(locks, worker, { ...acquire, lock: "deploy" }), "Forbidden")
      assert.strictEqual(yield* tagOf(locks, worker, { _tag: "RenewSession" }), "SessionExpired")
    }).pipe(Effect.provide(live)))

  it.effect("a port that chooses its session hashes can open one session for several locks", () =>
    Effect.gen(function*() {
      const locks = yield* guarded
      yield* change({ _tag: "Close" })
      assert.strictEqual(
        yield* tagOf(locks, noCredentials, { _tag: "OpenSession", ...implicitSession }),
        "Unauthenticated"
      )
      yield* accountWith("worker", "acquire:jobs/*")
      assert.strictEqual(yield* tagOf(locks, worker, { _tag: "OpenSession", ...implicitSession }), "SessionOpened")
      for (const lock of ["jobs/a", "jobs/b"]) {
        const { implicitSession: _, ...inSession } = { ...acquire, lock }
        assert.strictEqual(yield* tagOf(locks, worker, inSession), "Granted")
      }
    }).pipe(Effect.provide(live)))
})

it.effect("a wait that ends because its account is revoked reports the revocation, unlike an expired session", () =>
  Effect.gen(function*() {
    const locks = yield* guarded
    yield* accountWith("worker", "acquire:jobs/*")
    yield* locks.acquire("jobs/a", { ...noWait, ttlMs: 60_000, label: "" })
    const { implicitSession: _, ...withoutSession } = acquire
    const expired = yield* ask(locks, worker, withoutSession)
    assert.deepStrictEqual([expired._tag, "unauthenticated" in expired], ["SessionExpired", false])
    const waiting = yield* Effect.forkChild(ask(locks, worker, { ...acquire, waitMs: 5_000 }))
    yield* TestClock.adjust("1 second")
    yield* change({ _tag: "Revoke", account: "worker", key: null })
    assert.deepInclude<object>(yield* Fiber.join(waiting), { _tag: "SessionExpired", unauthenticated: true })
  }).pipe(Effect.provide(live)))

describe("A long poll that ends", () => {
  // A node resends pending requests to a new leader, when the client may already have the lock from another node.
  it.effect("a long poll that ends keeps its queue position, and leaves no pending request on its node", () =>
    Effect.gen(function*() {
      const node = yield* RaftNode
      const open = new Set<object>()
      const propose: typeof node.propose = (commandOf, waitMillis, settle, sender) => {
        const one = {}
        open.add(one)
        const forget = node.propose(commandOf, waitMillis, (outcome) => {
          open.delete(one)
          settle(outcome)
        }, sender)
        return () => {
          open.delete(one)
          return forget()
        }
      }
      const counted = Layer.provideMerge(ClusterLocks.layer, Layer.succeed(RaftNode, { ...node, propose }))
      const locks = yield* Effect.provide(guarded, counted, { local: true })
      yield* locks.acquire("jobs/a", { ...noWait, ttlMs: 60_000, label: "" })
      const asked = locks.acquire("jobs/a", { ...noWait, ...implicitSession, waitMs: 30_000, pollMs: 1_000 })
      const waiting = yield* Effect.forkChild(Effect.flip(asked))
      yield* TestClock.adjust("500 millis")
      assert.strictEqual(open.size, 1)
      yield* TestClock.adjust("1 second")
      assert.strictEqual((yield* Fiber.join(waiting))._tag, "Waiting")
      assert.strictEqual((yield* locks.get("jobs/a", "linearizable")).queueLength, 1)
      assert.strictEqual(open.size, 0)
    }).pipe(Effect.provide(Layer.provideMerge(live, SecureRandom.layerWebCrypto))))
})

describe("An acquire that force-releases a lock", () => {
  it.effect.each(["over HTTP", "in a conversation"])(
    "an acquire that force-releases a lock fails if it loses the `free` permission while it waits: %s",
    (how) =>
      Effect.gen(function*() {
        const locks = yield* guarded
        yield* accountWith("worker", "free:jobs/*")
        yield* locks.acquire("jobs/a", { ...noWait, ttlMs: 60_000, label: "" })
        const answers: Array<string> = []
        const taking = { ...noWait, waitMs: 60_000, takeBackMs: 30_000 }
        let cancel: Cancel = () => {}
        if (how === "over HTTP") {
          const acquired = as(worker)(locks.acquire("jobs/a", { ...taking, ...implicitSession }))
          yield* Effect.forkChild(Effect.tapError(acquired, ({ _tag }) => Effect.sync(() => answers.push(_tag))))
        } else {
          const { session } = yield* as(worker)(locks.openSession(implicitSession))
          const inSession = { ...locks.sessionOf(session, worker), seqDone: undefined, caller: worker }
          const asked = { _tag: "Acquire", lock: "jobs/a", ...taking } as const
          cancel = locks.perform(asked, inSession, ({ _tag }) => answers.push(_tag))
        }
        yield* TestClock.adjust("1 second")
        assert.deepStrictEqual(answers, [])
        yield* change({ _tag: "SetRights", account: "worker", may: ["acquire:jobs/*"] })
        yield* TestClock.adjust("1 second")
        assert.deepStrictEqual(answers, ["Forbidden"])
        cancel("detached")
      }).pipe(Effect.provide(live))
  )
})
