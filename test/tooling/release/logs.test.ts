/**
 * Tests the log comparison of the upgrade check, by comparing the current code with itself and with faulty variants.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect } from "effect"
import { join } from "node:path"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { type Both, differenceIn } from "../../system/upgrade/logs/compare.ts"
import { loadGenerators, randomLogs } from "../../system/upgrade/logs/randomLogs.ts"
import { loadStateMachine, type Store } from "../../system/upgrade/logs/StateMachine.ts"

const root = join(import.meta.dirname, "../../..")

type Fault = (store: Store) => Partial<Store>

/** The kinds of difference between the current code and a faulty variant. */
const differences = (fault: Fault, leader: keyof Both<unknown> = "earlier") =>
  Effect.gen(function*() {
    const earlier = yield* Effect.promise(() => loadStateMachine(root))
    const histories = yield* Effect.promise(() => loadGenerators(root))
    const make = (): Store => {
      const store = earlier.make()
      return { ...store, ...fault(store) }
    }
    const machines = { earlier, current: { ...earlier, make } }
    const comparison = { machines, leader, locks: histories.lockNames, marksKept: true }
    const logs = yield* Arbitrary.sampleEffect(randomLogs(histories, true), { count: 30, size: 20, seed: 1 })
    return new Set(logs.flatMap((log) => differenceIn(log(), comparison)?.what ?? []))
  })

/** Each fault, and the first difference that it causes. */
const faults: ReadonlyArray<readonly [what: string, where: string, Fault]> = [
  ["drops replies", "replies", (store) => ({ apply: (entry) => ({ ...store.apply(entry), settled: [] }) })],
  ["drops events", "events", (store) => ({ apply: (entry) => ({ ...store.apply(entry), events: [] }) })],
  ["drops access replies", "access replies", (store) => ({
    apply: (entry) => {
      const { access, ...applied } = store.apply(entry)
      return access === undefined ? applied : { ...applied, access: [] }
    }
  })],
  ["shifts the time of an entry", "response to Lock a", (store) => ({
    apply: (entry) => store.apply({ ...entry, time: entry.time + 1 })
  })]
]

describe("differenceIn", () => {
  it.effect.each(["earlier", "current"] as const)(
    "differenceIn finds no difference between identical releases when the %s one writes the log",
    (leader) =>
      Effect.gen(function*() {
        assert.deepStrictEqual([...yield* differences(() => ({}), leader)], [])
      })
  )

  it.effect.each(faults)(
    "differenceIn finds a difference when one release %s",
    ([, where, fault]) =>
      Effect.gen(function*() {
        assert.include([...yield* differences(fault)], where)
      })
  )

  it.effect.each([["earlier", "bytes of the state"], ["current", "state, as the earlier release reads it"]] as const)(
    "differenceIn finds an empty snapshot, whichever release writes the log: %j",
    ([leader, where]) =>
      Effect.gen(function*() {
        assert.include([...yield* differences(() => ({ snapshot: () => makeLockTable().snapshot() }), leader)], where)
      })
  )
})
