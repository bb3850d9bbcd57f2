/** How `npm run check -- upgrade` compares releases over logs: here this release with itself, whole and spoiled. */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect } from "effect"
import { join } from "node:path"
import { type Both, differenceIn } from "../../scripts/upgrade/logs/compare.ts"
import { randomLogs } from "../../scripts/upgrade/logs/randomLogs.ts"
import { loadStateMachine, type Store } from "../../scripts/upgrade/logs/StateMachine.ts"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import * as histories from "../lock/support/History.ts"

type Spoil = (store: Store) => Partial<Store>

/** Where it differs from this release. */
const differences = (spoil: Spoil, leader: keyof Both<unknown> = "earlier") =>
  Effect.gen(function*() {
    const earlier = yield* Effect.promise(() => loadStateMachine(join(import.meta.dirname, "../..")))
    const make = (): Store => {
      const store = earlier.make()
      return { ...store, ...spoil(store) }
    }
    const comparison = { machines: { earlier, present: { ...earlier, make } }, leader, locks: histories.lockNames }
    const logs = yield* Arbitrary.sampleEffect(randomLogs(histories, true), { count: 30, size: 20, seed: 1 })
    return new Set(logs.flatMap((log) => differenceIn(log(), comparison)?.what ?? []))
  })

/** What a spoiled release does, and where it shows first. */
const spoiled: ReadonlyArray<readonly [what: string, where: string, Spoil]> = [
  ["answers nobody", "answers", (store) => ({ apply: (entry) => ({ ...store.apply(entry), settled: [] }) })],
  ["makes no events", "events", (store) => ({ apply: (entry) => ({ ...store.apply(entry), events: [] }) })],
  ["makes no keys", "answers about access", (store) => ({
    apply: (entry) => {
      const { access, ...applied } = store.apply(entry)
      return access === undefined ? applied : { ...applied, access: [] }
    }
  })],
  ["takes an entry for a later one", "answer to Lock a", (store) => ({
    apply: (entry) => store.apply({ ...entry, time: entry.time + 1 })
  })],
  ["saves nothing", "state, as the earlier release reads it", () => ({ snapshot: () => makeLockTable().snapshot() })]
]

describe("Two releases", () => {
  it.effect.each(["earlier", "present"] as const)(
    "agree if they do the same with a log of the %s one",
    (leader) =>
      Effect.gen(function*() {
        assert.deepStrictEqual([...yield* differences(() => ({}), leader)], [])
      })
  )

  it.effect.each(spoiled)("differ if one of them %s", ([, where, spoil]) =>
    Effect.gen(function*() {
      assert.include([...yield* differences(spoil)], where)
    }))
})
