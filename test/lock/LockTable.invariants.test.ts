/**
 * Invariants of every history, checked from commands, replies and views alone, without the specification.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import type { Settled } from "../../src/lock/LockReply.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import { type Entry, History, lockNames, Player } from "./support/History.ts"
import { endSurvivingSessions } from "./support/restoredGrants.ts"

interface Step {
  readonly table: LockTable
  readonly time: number
  readonly commands: ReadonlyArray<LockCommand>
  readonly settled: ReadonlyArray<Settled>
}

/** Applies a history and reports each step: first the passage of time, then each command separately. */
const play = (history: ReadonlyArray<Entry>, onStep: (step: Step) => void): LockTable => {
  const table = makeLockTable()
  const player = new Player()
  const step = (commands: ReadonlyArray<LockCommand>): void => {
    const settled = table.apply(player.time, commands)
    player.learn(settled)
    onStep({ table, time: player.time, commands, settled })
  }
  step(player.opening())
  for (const entry of history) {
    const commands = player.commands(entry)
    step([])
    for (const command of commands) step([command])
  }
  return table
}

const histories = { history: History }
const options = { arbitrary: { runs: 60, size: 60 }, timeout: 120_000 }

describe("Lock table invariants over random histories", () => {
  it.prop(
    "each lock has one exclusive holder, only shared holders, or at most `permits` holders",
    histories,
    ({ history }) => {
      // Holders keep their permits when the limit is lowered.
      const resized = new Set<string>()
      play(history, ({ commands, table, time }) => {
        for (const command of commands) {
          if (command._tag === "Acquire" && command.params.resize === true) resized.add(command.lock)
        }
        for (const { holders, mode, name, permits } of lockNames.map((name) => table.lock(name, time))) {
          assert.isTrue(holders.every((holder) => holder.mode === mode))
          const taken = holders.reduce((sum, { take = 1 }) => sum + take, 0)
          if (!resized.has(name)) assert.isAtMost(mode === "shared" ? 1 : taken, permits)
        }
      })
    },
    options
  )

  it.prop("each grant's token is one higher than the previous one", histories, ({ history }) => {
    let last = 0
    play(history, ({ settled }) => {
      for (const { reply } of settled) {
        if (reply._tag === "Granted" && reply.token > last) assert.strictEqual(reply.token, ++last)
      }
    })
  }, options)

  it.prop("holders are listed in token order, up to the lock's lastToken", histories, ({ history }) => {
    play(history, ({ table, time }) => {
      for (const { holders, lastToken } of lockNames.map((name) => table.lock(name, time))) {
        const tokens = holders.map((holder) => holder.token)
        assert.deepStrictEqual(tokens, tokens.toSorted((one, other) => one - other))
        if (tokens.length > 0) assert.isAtMost(tokens.at(-1)!, lastToken!)
      }
    })
  }, options)

  it.prop(
    "the waiters of a lock are granted in log order",
    histories,
    ({ history }) => {
      const queues = lockNames.map((): Array<string> => [])
      let latest = 0
      play(history, ({ commands, settled }) => {
        const superseded = leaveInOrder(queues, settled, latest)
        latest = Math.max(latest, ...settled.map(({ reply }) => reply._tag === "Granted" ? reply.token : 0))
        const [asked] = commands
        if (asked?._tag !== "Acquire" || settled.some(({ request }) => request === asked.request)) return
        const queue = queues[lockNames.indexOf(asked.lock)]!
        if (superseded !== undefined) queue.splice(superseded, 0, asked.request)
        else if (!queue.includes(asked.request)) queue.push(asked.request)
      })
    },
    options
  )

  it.prop("grants expire neither early nor late", histories, ({ history }) => {
    // At the deadline, up to one millisecond may remain: see `elapsedAt`.
    let alive = new Map<number, number>()
    play(history, ({ commands, table, time }) => {
      const present = holdersOf(table, time)
      if (commands.length === 0) {
        for (const [token, deadline] of alive) assert.strictEqual(present.has(token), deadline >= time, `#${token}`)
      }
      alive = present
    })
  }, options)

  it.prop("no client waits for a free lock", histories, ({ history }) => {
    play(history, ({ table, time }) => {
      for (const { mode, queueLength } of lockNames.map((name) => table.lock(name, time))) {
        if (queueLength > 0) assert.isNotNull(mode)
      }
    })
  }, options)

  it.prop("the memory estimate is zero once all sessions and lock-delays end", histories, ({ history }) => {
    let end = 0
    const table = play(history, ({ table, time }) => {
      assert.isAtLeast(table.bytes(), 0)
      end = time
    })
    endSurvivingSessions(table)
    // Sessions end first, and their lock-delays later.
    for (let round = 1; round <= 3; round++) table.apply(end + round * 100_000_000, [])
    assert.strictEqual(table.bytes(), 0)
  }, options)

  it.prop("each request is answered at most once, unless it was sent more than once", histories, ({ history }) => {
    const sent = new Map<string, number>()
    play(history, ({ commands, settled }) => {
      for (const command of commands) {
        if (command._tag !== "Tick") sent.set(command.request, (sent.get(command.request) ?? 0) + 1)
      }
      for (const { request } of settled) {
        assert.isAtLeast(sent.get(request) ?? 0, 1, request)
        sent.set(request, sent.get(request)! - 1)
      }
    })
  }, options)

  it.prop("two tables that apply the same entries have the same replies and state", histories, ({ history }) => {
    const replica = makeLockTable()
    play(history, ({ commands, settled, table, time }) => {
      assert.deepStrictEqual(replica.apply(time, commands), settled)
      assert.strictEqual(replica.digest(), table.digest())
    })
  }, options)

  it.prop("reads do not change the state", histories, ({ history }) => {
    play(history, ({ table, time }) => {
      const before = table.digest()
      table.locks({ limit: 9 }, time + 99_999)
      table.sessions({ limit: 9 }, time + 99_999)
      for (const name of lockNames) table.lock(name, time + 99_999)
      assert.strictEqual(table.digest(), before)
    })
  }, options)

  it.prop("only the clock and the counters remain after all sessions have ended", histories, ({ history }) => {
    const table = play(history, () => {})
    endSurvivingSessions(table)
    table.apply(table.time + 10_000, [])
    table.apply(table.time + 10_000, [])
    assert.strictEqual(table.nextDeadline(), undefined)
    assert.isFalse(table.hasSessions)
    assert.match(table.digest(), /^clock .*$/)
  }, options)
})

const holdersOf = (table: LockTable, now: number): Map<number, number> =>
  new Map(
    lockNames.flatMap((name) =>
      table.lock(name, now).holders.map((holder) => [holder.token, now + holder.expiresInMs] as const)
    )
  )

/**
 * Removes settled requests from the queues, and asserts that each grant went to the head of its queue. Returns the
 * queue position of a superseded attempt, if there was one.
 */
const leaveInOrder = (
  queues: ReadonlyArray<Array<string>>,
  settled: ReadonlyArray<Settled>,
  latest: number
): number | undefined => {
  let superseded: number | undefined
  for (const { reply, request } of settled) {
    // A waiter stays queued when a duplicate with another sequence number gets that number's stored outcome.
    const isOld = reply._tag === "RequestStale" || (reply._tag === "Granted" && reply.token <= latest)
    const queue = isOld ? undefined : queues.find((one) => one.includes(request))
    if (queue === undefined) continue
    const at = queue.indexOf(request)
    if (reply._tag === "Granted") assert.strictEqual(at, 0, `${request} passed ${queue[0]}`)
    if (reply._tag === "Superseded") superseded = at
    queue.splice(at, 1)
  }
  return superseded
}
