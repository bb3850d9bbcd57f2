/**
 * The output of `holdfast simulate`: one line per event, identical for the same seed, followed by a summary.
 */
import { assert, describe, it } from "@effect/vitest"
import { show } from "../../src/sim/DemoRun.ts"

const shown = (seed: number, hours = 0.02) => {
  const lines: Array<string> = []
  const { broken, lines: end } = show({ seed, nodes: 5, hours }, (_, text) => text, (line) => lines.push(line))
  return { broken, end, lines }
}

describe("The output of holdfast simulate", () => {
  it("holdfast simulate shows elections, crashes, grants and totals", () => {
    const { broken, end, lines } = shown(7)
    assert.isNull(broken)
    assert.include(lines[1], "time  term  1 2 3 4 5  event")
    const election = /0:00:00\.\d{3} {5}1 {2}[·●] [·●] [·●] [·●] [·●] {2}node\d becomes leader of term 1\n/
    assert.match(lines.join("\n"), election)
    assert.match(lines.join("\n"), /client\d acquires lock\d with token 1\n/)
    assert.match(lines.join("\n"), / × .*node\d crashes\n/)
    assert.match(end.join("\n"), /Totals: [\d,]+ steps, \d+ elections?,/)
  })

  it("holdfast simulate shows force-releases, revocation notices and detected deadlocks", () => {
    const unseen = new Set([
      /client\d+ force-releases lock\d from client\d+ within \d+ ms\n/,
      /client\d+ has \d+ ms to release lock\d \(token \d+\), revoked by client\d+\n/,
      /client\d+ would deadlock on lock\d: client\d+ holds lock\d/
    ])
    // These events are rare, so no single seed needs to have all of them.
    for (let seed = 1; unseen.size > 0 && seed <= 20; seed++) {
      const lines = shown(seed, 0.06).lines.join("\n")
      for (const pattern of unseen) if (pattern.test(lines)) unseen.delete(pattern)
    }
    assert.deepStrictEqual([...unseen], [])
  })

  it("holdfast simulate prints the same output for the same seed", () => {
    assert.deepStrictEqual(shown(3).lines, shown(3).lines)
    assert.notDeepEqual(shown(3).lines, shown(4).lines)
  })
})
