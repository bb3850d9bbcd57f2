/**
 * `instanceof` across two copies of the error classes, as in a program that uses both the Effect and the promise API.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import { matchInstanceofByName } from "../../src/api/ErrorInstanceOf.ts"

/** Creates one copy of the error classes. */
const copy = () => {
  class Held extends Schema.TaggedError<Held>()("Held", { by: Schema.String }) {}
  class Lost extends Schema.TaggedError<Lost>()("Lost", {}) {}
  matchInstanceofByName({ Held, Lost })
  return { Held, Lost }
}

const one = copy()
const other = copy()

describe("An error class", () => {
  it("an error is an instance of its class in every copy of the library", () => {
    const error = new one.Held({ by: "a" })
    assert.isTrue(error instanceof one.Held)
    assert.isTrue((error as unknown) instanceof other.Held)
  })

  it("an error is not an instance of a class with another name, or of a subclass", () => {
    class Mine extends one.Held {}
    const error: unknown = new one.Held({ by: "a" })
    assert.isFalse(error instanceof one.Lost)
    assert.isFalse(error instanceof other.Lost)
    assert.isFalse(error instanceof Mine)
    assert.isTrue(new Mine({ by: "a" }) instanceof other.Held)
  })

  it.each([null, undefined, "Held", { _tag: "Held" }, new Error("Held")])(
    "the lookalike value %s is not an instance of an error class",
    (it) => {
      assert.isFalse((it as unknown) instanceof one.Held)
    }
  )
})
