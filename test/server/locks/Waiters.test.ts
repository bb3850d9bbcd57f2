/** Renewal of a waiter's implicit session, and cleanup after completed operations. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Redacted } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import type { SessionId } from "../../../src/api/FieldSchemas.ts"
import { FencingToken, type RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { RaftNode } from "../../../src/node/RaftNode.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { Draining } from "../../../src/server/locks/Drain.ts"
import { unavailable } from "../../../src/server/locks/ErrorMapping.ts"
import { awaitReply, propose as proposeCommand } from "../../../src/server/locks/Propose.ts"
import { makeAcquire } from "../../../src/server/locks/RequestScopedAcquire.ts"
import { makeNewSession } from "../../../src/server/locks/SessionIds.ts"
import { makePerform, type Perform } from "../../../src/server/locks/SessionOperations.ts"
import { wanted } from "../../scenarios/cluster/Cluster.ts"

const session = SessionHash.make("session")
const random = SecureRandom.make((size) => new Uint8Array(size))
const primitives = {
  newSession: makeNewSession({ access: () => new AccessTable() }, random),
  sessionOf: () => ({ session }),
  hasSession: () => true,
  queuePosition: () => Effect.succeed(null)
}

/** A `Perform` whose acquires never complete and whose renewals fail. It records the renewal times. */
const makeFailing = (reason: keyof typeof unavailable) =>
  Effect.map(Clock.Clock, (clock) => {
    const renewedAt: Array<number> = []
    const perform: Perform = ({ _tag }, _, settle) => {
      if (_tag === "RenewSession") {
        renewedAt.push(clock.currentTimeMillisUnsafe())
        settle(unavailable[reason]())
      }
      return () => {}
    }
    return { perform, renewedAt }
  })

describe("A waiter's implicit session", () => {
  it.effect.each(["no-leader", "overloaded", "outcome-unknown"] as const)(
    "a waiter's implicit session is renewed throughout the wait, even after %s errors",
    (reason) =>
      Effect.gen(function*() {
        const { perform, renewedAt } = yield* makeFailing(reason)
        const acquire = makeAcquire({ ...primitives, perform })
        const waiter = yield* Effect.forkChild(acquire("door", { ...wanted, ttlMs: 3000, waitMs: 60_000 }))
        yield* TestClock.adjust("5500 millis")
        assert.deepStrictEqual(renewedAt, [1000, 2000, 3000, 4000, 5000])
        yield* Fiber.interrupt(waiter)
      })
  )

  it.effect("the node of the next long poll renews a waiter's implicit session once it has caught up", () =>
    Effect.gen(function*() {
      const { perform, renewedAt } = yield* makeFailing("no-leader")
      const place = { position: 1, waitedMs: 5000, ttlMs: 3000, expiresInMs: 2000, isImplicit: true }
      const now = Effect.clockWith((clock) => clock.currentTimeMillis)
      const behind = { ...primitives, queuePosition: () => Effect.map(now, (millis) => millis < 500 ? null : place) }
      const longPoll = {
        ...wanted,
        session: Redacted.make("A".repeat(22)) as SessionId,
        waitMs: 60_000,
        pollMs: 30_000
      }
      const waiter = yield* Effect.forkChild(makeAcquire({ ...behind, perform })("door", longPoll))
      yield* TestClock.adjust("2500 millis")
      assert.deepStrictEqual(renewedAt, [500, 1500, 2500])
      yield* Fiber.interrupt(waiter)
    }))
})

describe("A completed operation", () => {
  const released: Outcome = { reply: { _tag: "Released" } }
  const release = { _tag: "Release", id: 1, seq: 1, lock: "door", owner: "", token: 1 } as const

  /** A node that replies immediately, or when the test calls `settleAll`. */
  const nodeThat = (settles: "at once" | "later") => {
    const waiting: Array<() => void> = []
    const propose: RaftNode["Service"]["propose"] = (_command, _wait, settle) => {
      if (settles === "at once") settle(released)
      else waiting.push(() => settle(released))
      return () => false
    }
    return {
      node: { propose } as RaftNode["Service"],
      settleAll: () => waiting.splice(0).forEach((settle) => settle())
    }
  }

  it.effect.each(["at once", "later"] as const)(
    "shutdown does not settle an operation again that completed %s",
    (when) =>
      Effect.gen(function*() {
        const draining = new Draining()
        const settled: Array<string> = []
        const { node, settleAll } = nodeThat(when)
        makePerform(node, draining, () => {})(
          release,
          { session, seqDone: undefined },
          ({ _tag }) => settled.push(_tag)
        )
        const command = (request: RequestId) =>
          ({ _tag: "Release", request, lock: "door" as never, session, token: FencingToken.make(1) }) as const
        const changed = yield* Effect.forkChild(
          awaitReply<"Release">((settle) => proposeCommand(node, draining, command, 0, settle, {})),
          { startImmediately: true }
        )
        settleAll()
        yield* Fiber.join(changed)
        yield* draining.drain
        assert.deepStrictEqual(settled, ["Released"])
      })
  )
})
