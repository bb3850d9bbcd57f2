/** The suggestion for a misspelled name. */
import { expect, it } from "vitest"
import { nearestOf } from "../../src/config/SpellingSuggestion.ts"

it.each([["wit", "wait"], ["TAKE", "take"], ["permits", undefined]])("the suggestion for %s is %s", (name, nearest) => {
  expect(nearestOf(name, ["width", "ttl", "wait", "take"])).toBe(nearest)
})
