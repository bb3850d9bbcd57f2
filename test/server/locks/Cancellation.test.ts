/** The policy for canceled acquires, and how a started operation applies it. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { type RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { type CancelAction, cancelActionFor, type CancelReason } from "../../../src/server/locks/Cancellation.ts"
import { Draining } from "../../../src/server/locks/Drain.ts"
import { makePerform, type SessionContext } from "../../../src/server/locks/SessionOperations.ts"

describe("cancelActionFor", () => {
  const explicit = { isImplicit: false, keepsGrant: false }
  const implicit = { isImplicit: true, keepsGrant: false }
  const keeping = [{ ...explicit, keepsGrant: true }, { ...implicit, keepsGrant: true }]
  const draining = { isDraining: true }

  it.each<[CancelReason, CancelAction, CancelAction, CancelAction, CancelAction]>([
    // The reason, then the action for: an explicit session, the same during shutdown, an implicit session, keepsGrant.
    ["detached", "watch", "watch", "watch", "watch"],
    ["not-resumed", "withdraw", "forget", "withdraw", "forget"],
    ["poll-ended", "forget", "forget", "forget", "forget"],
    ["disconnected", "withdraw", "forget", "withdraw", "forget"],
    ["denied", "withdraw", "forget", "withdraw", "dequeue"],
    ["outcome-unknown", "forget", "forget", "withdraw", "forget"]
  ])("%s selects %s, or %s during shutdown, %s if implicit and %s with keepsGrant", (reason, ...actions) => {
    const columns = [
      [explicit],
      [{ ...explicit, ...draining }],
      [implicit, { ...implicit, ...draining }],
      keeping.flatMap((facts) => [facts, { ...facts, ...draining }])
    ]
    assert.deepStrictEqual(
      columns.map((cases) => cases.map((facts) => cancelActionFor(reason, facts))),
      columns.map((cases, column) => cases.map(() => actions[column]))
    )
  })
})

describe("A started acquire", () => {
  const [session, fallback] = [SessionHash.make("session"), SessionHash.make("fallback")]
  const acquire = { _tag: "Acquire", lock: "a", owner: "", waitMs: 1_000 } as const
  const inImplicitSession = { ...acquire, implicitSession: { ttlMs: 1_000, label: "" } }

  /** Starts an acquire on a node that replies with the `immediate` outcomes, and then when the test calls `reply`. */
  const start = (operation: typeof acquire, context: Partial<SessionContext> = {}, immediate: Array<Outcome> = []) => {
    const draining = new Draining()
    const pending = new Set<(outcome: Outcome) => void>()
    const withdrawn: Array<string> = []
    const results: Array<string> = []
    const perform = makePerform(
      {
        access: () => new AccessTable(),
        propose: (commandOf, _, settle) => {
          commandOf("request" as RequestId)
          if (immediate.length > 0) settle(immediate.shift()!)
          else pending.add(settle)
          return () => {
            pending.delete(settle)
            return false
          }
        }
      },
      draining,
      (attempt) => withdrawn.push(attempt.session)
    )
    const cancel = perform(operation, { session, seqDone: undefined, ...context }, ({ _tag }) => results.push(_tag))
    const reply = (outcome: Outcome) => {
      const [settle] = pending
      pending.clear()
      settle!(outcome)
    }
    return { cancel, draining, pending, reply, results, withdrawn }
  }

  it("a disconnect withdraws a grant that has already been reported", () => {
    const { cancel, reply, withdrawn } = start(acquire)
    reply({ reply: { _tag: "Granted" } } as Outcome)
    cancel("disconnected")
    assert.deepStrictEqual(withdrawn, [session])
  })

  it("a disconnect after a definite error withdraws nothing", () => {
    const { cancel, reply, withdrawn } = start(inImplicitSession)
    reply({ failure: "no-leader" })
    cancel("disconnected")
    assert.deepStrictEqual(withdrawn, [])
  })

  it("an unknown outcome in an implicit session is withdrawn once, even if the client then disconnects", () => {
    const { cancel, reply, results, withdrawn } = start(inImplicitSession)
    reply({ failure: "outcome-unknown" })
    assert.deepStrictEqual([results, withdrawn], [["OutcomeUnknown"], [session]])
    cancel("disconnected")
    assert.deepStrictEqual(withdrawn, [session])
  })

  it("an unknown outcome in an explicit session is withdrawn only when the client disconnects", () => {
    const { cancel, reply, withdrawn } = start(acquire)
    reply({ failure: "outcome-unknown" })
    assert.deepStrictEqual(withdrawn, [])
    cancel("disconnected")
    assert.deepStrictEqual(withdrawn, [session])
  })

  it.each(["immediately", "later"])(
    "a cancellation applies to the fallback hash if the first hash fails %s",
    (when) => {
      const expired: Outcome = { reply: { _tag: "SessionExpired" } }
      const started = start(acquire, { fallback }, when === "immediately" ? [expired] : [])
      if (when === "later") started.reply(expired)
      started.cancel("disconnected")
      assert.deepStrictEqual([started.results, started.withdrawn, started.pending.size], [[], [fallback], 0])
    }
  )

  it.effect("a shutdown withdraws the waiter of an implicit session, and keeps that of an explicit session", () =>
    Effect.gen(function*() {
      const started = [start(inImplicitSession), start(acquire)]
      for (const { cancel, draining } of started) {
        yield* draining.drain
        cancel("disconnected")
      }
      assert.deepStrictEqual(started.map(({ withdrawn }) => withdrawn), [[session], []])
    }))
})
