/**
 * Tests how a leader splits commands into entries, when it appends a tick, and how its clock advances while it is idle.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { turn } from "../../src/node/Turn.ts"
import { Event } from "../../src/raft/Event.ts"
import { acquire } from "../lock/support/commands.ts"
import { leader } from "../raft/support/build.ts"
import { makeReplica } from "./support/replica.ts"

describe("An idle leader", () => {
  // In floating point, 1951.673 + 250 is 2201.673, but 2201.673 - 1951.673 is slightly less than 250.
  it.effect.each([[0], [1951.673], [1064.137], [7.1]] as const)(
    "an idle leader appends a tick exactly when its timer fires, after an entry at %s ms",
    ([appendedAt]) =>
      Effect.gen(function*() {
        let now: number = appendedAt
        const state = leader()
        const { replica: { proposer } } = yield* makeReplica(state, {
          now: () => now,
          lockStore: { table: () => ({ ...makeLockTable(), hasSessions: true }) }
        })
        proposer.startClock(state)
        const ticks = () => proposer.propose([state, []], [], true)[0].log.lastIndex - state.log.lastIndex
        const tickAt = proposer.nextTickAt(state)
        assert.isNotNull(tickAt)
        now = tickAt! - 0.001
        assert.strictEqual(ticks(), 0)
        now = tickAt!
        assert.strictEqual(ticks(), 1)
      })
  )

  it.effect("an idle leader advances its clock on each heartbeat, so that no elapsed time is dropped", () =>
    Effect.gen(function*() {
      let now = 0
      const { replica } = yield* makeReplica(leader({ log: [1, 1] }), { now: () => now })
      const events = [Event.HeartbeatDue({ term: replica.state.term })]
      for (const part of [0.9, 1.8, 2.7]) {
        now = Math.round(part * replica.env.config.timings.clockStepMillisMax)
        Array.from(turn(replica, replica.state, { events, submitted: [], isTickDue: false, isRetryDue: false }))
      }
      assert.strictEqual(replica.env.metrics.clockDroppedMicros, 0)
      assert.strictEqual(replica.proposer.time, now)
    }))
})

describe("A burst of commands", () => {
  it.effect.each([
    { limit: "128 commands", count: 257, valueLength: 1, lengths: [128, 128, 1] },
    { limit: "4 MiB", count: 65, valueLength: 65_536, lengths: [33, 32] }
  ])(
    "a leader splits entries at $limit, and appends each command once, in order",
    ({ count, lengths, valueLength }) =>
      Effect.gen(function*() {
        const { replica: { proposer, state } } = yield* makeReplica(leader())
        const requests = Array.from({ length: count }, (_, at) => `${at}`)
        const commands = requests.map((request) => acquire(request, "ann", { value: request.padEnd(valueLength) }))
        const [, actions] = proposer.propose([state, []], commands, false)
        const entries = actions.flatMap((action) => action._tag === "PersistEntries" ? action.entries : [])
        const batches = entries.map(({ payload }) =>
          "bytes" in payload ? Codec.batch.decode(payload.bytes).commands : []
        )
        assert.deepStrictEqual(batches.map(({ length }) => length), lengths)
        assert.deepStrictEqual<unknown>(
          batches.flat().map((command) => "request" in command && command.request),
          requests
        )
      })
  )
})
