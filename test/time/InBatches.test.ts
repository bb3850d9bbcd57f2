/** The pauses between batches of work. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { forEachInBatches } from "../../src/time/InBatches.ts"

it.effect("a pause follows each batch, and skipped items do not count toward it", () =>
  Effect.gen(function*() {
    let log = ""
    const pause = Effect.sync(() => log += "|")
    yield* forEachInBatches("a-b--cde", { batchSize: 2, pause }, (item) => {
      log += item
      return item !== "-"
    })
    expect(log).toBe("a-b|--cd|e")
  }))

it.effect("an item that is removed during a pause is skipped, and an added one is processed", () =>
  Effect.gen(function*() {
    const [items, processed] = [new Set("abc"), new Array<string>()]
    const pause = Effect.sync(() => items.add("d").delete("b"))
    yield* forEachInBatches(items, { batchSize: 1, pause }, (item) => void processed.push(item))
    expect(processed).toEqual(["a", "c", "d"])
  }))
