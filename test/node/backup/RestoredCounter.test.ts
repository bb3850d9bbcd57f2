/** Where the token counter of a restored cluster starts, and when a restore fails instead. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { restoredCounter } from "../../../src/node/backup/RestoredCounter.ts"

const wallMillis = Date.parse("2030-01-01T00:00:00Z")
const saved = wallMillis * 1000
const known = { lastToken: 500, wallMillis }

describe("The token counter of a restored cluster", () => {
  it.effect.each(
    [
      ["the clock, unrounded", saved + 123, known, 0, saved + 123],
      ["the clock, if that equals the backup's", saved, known, 0, saved],
      ["the clock, if --tokens-above is lower", saved, known, 2 ** 40, saved],
      ["--tokens-above, if the clock is lower", saved, known, saved + 7, saved + 7],
      ["--tokens-above, if the clock is behind the backup", 400, known, 501, 501],
      [
        "--tokens-above, if tokens are ahead of the clock",
        saved,
        { lastToken: saved, wallMillis },
        saved + 1,
        saved + 1
      ]
    ] as const
  )(
    "starts at %s",
    ([, clock, marks, tokensAbove, expected]) =>
      Effect.map(restoredCounter(clock, marks, tokensAbove), (counter) => assert.strictEqual(counter, expected))
  )

  it.effect.each(
    [
      ["the clock is behind the backup", saved - 1, known, 0, /2029-12-31T23:59:59.999Z.*2030.*correct the clock, or/],
      ["the clock is behind, and --tokens-above is not above the backup", saved - 1, known, 500, /--tokens-above with/],
      ["a token has reached the clock", saved, { lastToken: saved, wallMillis }, 0, /tokens have reached.*--tokens-ab/],
      ["the clock is close to 2^53", 2 ** 53 - 1, known, 0, /shows 2255-.*Correct the clock/],
      ["--tokens-above is close to 2^53", saved, known, 2 ** 53 - 1, /too few tokens/]
    ] as const
  )(
    "is rejected if %s",
    ([, clock, marks, tokensAbove, expected]) =>
      Effect.map(
        Effect.flip(restoredCounter(clock, marks, tokensAbove)),
        ({ message }) => assert.match(message, expected)
      )
  )
})
