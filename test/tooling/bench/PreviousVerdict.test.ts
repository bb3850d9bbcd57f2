/** The verdict of the comparison with the previous release. */
import { assert, describe, it } from "@effect/vitest"
import {
  type Accepted,
  confirmed,
  differencesIn,
  type Figure,
  isAccepted,
  latestChanges,
  type Row,
  unusableBaselines
} from "../../../bench/previous/Verdict.ts"

const baseline: Row = {
  situation: "quiet-fleet",
  client: "go",
  clients: "old",
  nodes: "old",
  calls: 80,
  failed: 0,
  lost: 0,
  connections: 10,
  warnings: 0,
  delay: 100,
  messages: []
}

const compare = (before: Partial<Row>, after: Partial<Row>) =>
  differencesIn([{ ...baseline, ...before }, { ...baseline, nodes: "new", ...before, ...after }])

describe("A difference", () => {
  it.each<[Partial<Row>, Partial<Row>, ReadonlyArray<Figure>]>([
    [{}, {}, []],
    [{}, { failed: 3 }, []],
    [{}, { failed: 4 }, ["failed"]],
    [{ failed: 8 }, { failed: 16 }, []],
    [{ failed: 8 }, { failed: 18 }, ["failed"]],
    [{ calls: 4 }, { failed: 3 }, ["failed"]],
    [{ failed: 40 }, { calls: 160, failed: 80 }, []],
    [{}, { lost: 1 }, ["lost"]],
    [{}, { connections: 20 }, []],
    [{}, { connections: 21 }, ["connections"]],
    [{}, { warnings: 1 }, ["warnings"]],
    [{ warnings: 3 }, { warnings: 6 }, []],
    [{}, { delay: 350 }, []],
    [{}, { delay: 351, lost: 1 }, ["lost", "delay"]],
    [{ failed: 80, lost: 9, warnings: 9 }, { failed: 0, lost: 0, warnings: 0, connections: 0, delay: 0 }, []]
  ])(
    "a change from %j to %j is worse in %j",
    (before, after, expected) => assert.deepStrictEqual(compare(before, after).map(({ figure }) => figure), expected)
  )

  it("each combination is compared with both old, in the same situation and with the same client", () => {
    const others = [{ ...baseline, client: "java", lost: 5 }, { ...baseline, situation: "contention", lost: 5 }]
    const combinations = [{ clients: "new" }, { nodes: "new" }, { clients: "new", nodes: "new" }] as const
    const worse = combinations.map((combination) => ({ ...baseline, ...combination, lost: 1 }))
    assert.deepStrictEqual(differencesIn([...others, ...worse, baseline]).map(({ row }) => row), worse)
    assert.throws(() => differencesIn([...others, ...worse]), "quiet-fleet has no baseline for go")
  })

  it("a difference is confirmed only by the same figure of the same combination", () => {
    const first = compare({}, { lost: 1 })
    assert.deepStrictEqual(confirmed(first, compare({}, { lost: 2, warnings: 1 })), first)
    assert.isEmpty(confirmed(first, compare({}, { warnings: 1 })))
    assert.isEmpty(confirmed(first, compare({}, { lost: 1, clients: "new" })))
    assert.isEmpty(confirmed(first, compare({ client: "java" }, { lost: 1 })))
  })
})

it("a baseline is unusable if more than half of its calls fail", () => {
  const rows: ReadonlyArray<Row> = [40, 41].map((failed) => ({ ...baseline, failed }))
  assert.deepStrictEqual(unusableBaselines([...rows, { ...baseline, nodes: "new", failed: 80 }]), [rows[1]!])
})

describe("An accepted difference", () => {
  const changelog = "# Changelog\n\n## 0.3.0\n\n- Clients keep a spare.\n\n## 0.2.0\n\n- Clients hedge.\n"
  const entry: Accepted = { situation: "quiet-fleet", figure: "connections", changelog: "keep a spare" }

  it.each<[Partial<Accepted>, boolean]>([
    [{}, true],
    [{ client: "go" }, true],
    [{ client: "java" }, false],
    [{ situation: "contention" }, false],
    [{ figure: "delay" }, false],
    [{ changelog: "keep two spares" }, false],
    [{ changelog: "Clients hedge" }, false],
    [{ changelog: "" }, false]
  ])("an entry with %j applies: %j", (change, expected) => {
    const [difference] = compare({}, { connections: 99 })
    assert.strictEqual(isAccepted(difference!, [{ ...entry, ...change }], latestChanges(changelog)), expected)
  })
})
