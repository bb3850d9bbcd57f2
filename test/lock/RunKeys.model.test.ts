/**
 * Run keys over random histories: the table matches the specification, and never grants a key that it remembers as
 * complete. The second property is checked from commands and replies alone.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import type { Acquire, LockCommand } from "../../src/lock/LockCommand.ts"
import type { Settled } from "../../src/lock/LockReply.ts"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import { LockSpec } from "../../src/spec/LockSpec.ts"
import { forget } from "./support/commands.ts"
import { type Entry, History, lockNames, Player } from "./support/History.ts"
import { endSurvivingSessions } from "./support/restoredGrants.ts"
import { withRunKeys } from "./support/runKeys.ts"

type Bug = (command: LockCommand) => LockCommand
type Step = (command: LockCommand, settled: ReadonlyArray<Settled>) => void

/** Applies each command in an entry of its own to the table, through `bug`, and unchanged to the specification. */
const play = (history: ReadonlyArray<Entry>, onStep?: Step, bug: Bug = (command) => command) => {
  const [table, spec, player] = [makeLockTable(), new LockSpec(), new Player()]
  const step = (command: LockCommand) => {
    const { time } = player
    const wallMillis = 1_800_000_000_000 + time
    const settled = table.apply(time, [bug(command)], { wallMillis, historyMax: 7 })
    player.learn(settled)
    if (onStep !== undefined) return onStep(command, settled)
    assertSame(settled, spec.apply(time, [command], [], wallMillis))
    for (const lock of lockNames) {
      assertSame(table.lock(lock, time), spec.lock(lock, time))
      assertSame(table.history(lock, time).completions?.toReversed() ?? [], spec.completions(lock))
    }
  }
  player.opening().forEach(step)
  for (const entry of history) withRunKeys(player.commands(entry)).forEach(step)
  return table
}

const assertSame = (one: unknown, other: unknown): void => {
  if (!isDeepStrictEqual(one, other)) assert.deepStrictEqual(one, other)
}

/** Fails if a new token is granted for a key after its completion was confirmed, and before it was forgotten. */
const neverGrantsCompleted = (): Step => {
  const [acquires, keyByToken] = [new Map<string, Acquire>(), new Map<number, string | undefined>()]
  const complete = new Map(lockNames.map((lock) => [lock, new Set<string | undefined>()]))
  return (command, settled) => {
    if (command._tag === "Acquire") acquires.set(command.request, command)
    for (const { reply, request } of settled) {
      if (reply._tag === "Granted" && !keyByToken.has(reply.token)) {
        const { lock, params: { runKey } } = acquires.get(request)!
        assert.isFalse(complete.get(lock)!.has(runKey), "a completed key was granted")
        keyByToken.set(reply.token, runKey)
      } else if (reply._tag === "Released" && reply.completed === true && command._tag === "Release") {
        complete.get(command.lock)!.add(keyByToken.get(command.token))
      } else if (reply._tag === "Forgotten" && command._tag === "Forget") {
        for (const keys of command.byPrefix ? complete.values() : [complete.get(command.lock)!]) {
          if (command.runKey === undefined) keys.clear()
          else keys.delete(command.runKey)
        }
      }
    }
  }
}

const keysPerSession: Bug = (command) =>
  command._tag === "Acquire" && command.params.runKey !== undefined
    ? { ...command, params: { ...command.params, runKey: command.session + command.params.runKey } }
    : command

const bugs: Readonly<Record<string, Bug>> = {
  "every release completes": (command) => command._tag === "Release" ? { ...command, complete: true } : command,
  "an acquire drops its key": (command) => {
    if (command._tag !== "Acquire") return command
    const { runKey: _, ...params } = command.params
    return { ...command, params }
  },
  "forget ignores its key": (command) => command._tag === "Forget" ? forget(command.request, command.lock) : command
}

const options = { arbitrary: { runs: 200, size: 60 }, timeout: 120_000 }
const samples = Arbitrary.sampleEffect(History, { count: 100, size: 60, seed: 1 })

describe("Run keys over random histories", () => {
  it.prop("the table and the specification have the same replies, views and records", { history: History }, (given) => {
    play(given.history)
  }, options)

  it.prop("no grant for a key follows its completion until it is forgotten", { history: History }, (given) => {
    play(given.history, neverGrantsCompleted())
  }, options)

  it.prop(
    "no memory is counted once all sessions have ended and all keys are forgotten",
    { history: History },
    (given) => {
      const table = play(given.history, () => {})
      endSurvivingSessions(table)
      for (let round = 1; round <= 3; round++) table.apply(table.time + 1e8, [forget("all", "", { byPrefix: true })])
      assert.deepStrictEqual([table.bytes(), table.completionUsage().count], [0, 0])
    },
    options
  )

  it.effect("the histories contain completions, answered waiters, skips and deleted records", () =>
    Effect.gen(function*() {
      const seen = { completed: 0, waiter: 0, skip: 0, forgotten: 0 }
      for (const history of yield* samples) {
        play(history, (command, settled) => {
          for (const { reply } of settled) {
            if (reply._tag === "Released" && reply.completed === true) seen.completed++
            if (reply._tag === "AlreadyDone") seen[command._tag === "Release" ? "waiter" : "skip"]++
            if (reply._tag === "Forgotten") seen.forgotten += reply.count
          }
        })
      }
      for (const [outcome, count] of Object.entries(seen)) assert.isAtLeast(count, 10, outcome)
    }))

  it.effect.each(Object.entries(bugs))(
    "the comparison with the specification detects that %s",
    ([, bug]) =>
      Effect.map(samples, (histories) => {
        assert.throws(() => histories.forEach((history) => play(history, undefined, bug)), /^expected/)
      })
  )

  it.effect("the check of grants detects a table that remembers a key only for the session that completed it", () =>
    Effect.map(samples, (histories) => {
      const playAll = () => histories.forEach((history) => play(history, neverGrantsCompleted(), keysPerSession))
      assert.throws(playAll, /a completed key was granted/)
    }))
})
