/**
 * Tests the extraction of election stages from node logs.
 */
import { assert, describe, it } from "@effect/vitest"
import { stagesSince } from "./FailoverStages.ts"

const struck = Date.parse("2030-01-01T00:00:00.000Z")
const line = (millis: number, message: string) =>
  `${JSON.stringify({ timestamp: new Date(struck + millis).toISOString(), message })}\n`
const node = (...lines: ReadonlyArray<string>) => ({ said: () => `node listens: …\n${lines.join("")}` })

describe("the election stages after a fault", () => {
  it("each election stage uses the earliest time logged by any surviving node", () => {
    const one = node(
      line(-900, "became leader of term 2"),
      line(3, "Lost the link to a peer"),
      line(19, "starting an election in term 2"),
      line(24, "became leader of term 2")
    )
    const other = node(line(2, "Lost the link to a peer"), line(16, "starting a pre-vote"))
    assert.deepStrictEqual(stagesSince([one, other], struck), { noticed: 2, asked: 16, led: 24, candidacies: 1 })
  })

  it("a split vote counts as several candidacies", () => {
    const nodes = [
      node(line(10, "starting an election in term 2"), line(400, "starting an election in term 2")),
      node(line(11, "starting an election in term 2"))
    ]
    assert.strictEqual(stagesSince(nodes, struck).candidacies, 3)
  })

  it("election stages are null if nothing was logged", () =>
    assert.deepStrictEqual(stagesSince([node()], struck), { noticed: null, asked: null, led: null, candidacies: 0 }))
})
