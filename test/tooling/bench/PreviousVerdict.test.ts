/** The verdict of the comparison with the previous release. */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect, Random } from "effect"
import {
  type Accepted,
  differencesIn,
  dismissedIn,
  type Figure,
  isAccepted,
  latestChanges,
  type Row,
  runsMax,
  undecided,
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
    assert.deepStrictEqual(differencesIn([...others, ...worse, baseline]).flatMap(({ rows }) => rows), worse)
    assert.throws(() => differencesIn([...others, ...worse]), "quiet-fleet has no baseline for go")
  })
})

/** Repeats a situation as the command does. `runOf` returns the figures of both old, and those on new nodes. */
const decide = (runOf: (run: number) => readonly [Partial<Row>, Partial<Row>], isIntended = false) => {
  const rows: Array<Row> = []
  do {
    const [before, after] = runOf(rows.length / 2)
    rows.push({ ...baseline, ...before }, { ...baseline, nodes: "new", ...after })
  } while (undecided(rows, () => isIntended).length > 0)
  return { rows, runs: rows.length / 2, worse: differencesIn(rows).map(({ figure }) => figure) }
}

describe("Repeated runs", () => {
  it("a situation without a difference, or with an intended one, runs once", () => {
    assert.strictEqual(decide(() => [{}, {}]).runs, 1)
    assert.strictEqual(decide(() => [{}, { connections: 99 }], true).runs, 1)
  })

  it("a difference that occurs only in the first two runs is reported as dismissed", () => {
    const { rows, runs, worse } = decide((run) => [{}, { warnings: run < 2 ? 1 : 0 }])
    assert.deepStrictEqual([runs, worse, dismissedIn(rows).map(({ figure }) => figure)], [5, [], ["warnings"]])
  })

  it.each([1, 2, 9])("an outlier of the baseline in run %i does not hide a regression", (outlier) => {
    const { runs, worse } = decide((run) => [{ delay: run === outlier ? 9_000 : 100 }, { delay: 400 }])
    assert.deepStrictEqual([runs, worse], [runsMax, ["delay"]])
  })

  it("a lost lock is a regression if it recurs once, and the baseline loses none", () => {
    assert.deepStrictEqual(decide((run) => [{}, { lost: run === 0 || run === 9 ? 1 : 0 }]).worse, ["lost"])
    assert.isEmpty(decide((run) => [{}, { lost: run === 0 ? 1 : 0 }]).worse)
  })

  it.each([
    [[40], 1, 0],
    [[41, 0], 2, 0],
    [[41, 41, 0], 3, 1]
  ])("a baseline with %j failures in 80 calls takes %i runs, and leaves %i unusable", (failures, ...expected) => {
    const { rows, runs } = decide((run) => [{ failed: failures[run]! }, {}])
    assert.deepStrictEqual([runs, unusableBaselines(rows).length], expected)
  })
})

describe("Random runs", () => {
  type Model = (random: () => number) => Partial<Row>
  const trials = 1_000

  /** The number of trials that end in a regression. */
  const regressionsIn = (before: Model, after: Model) =>
    Random.withSeed(
      Effect.map(Random.Random, (generator) => {
        const random = () => generator.nextDoubleUnsafe()
        const verdicts = Array.makeBy(trials, () => decide(() => [before(random), after(random)]))
        return verdicts.filter(({ worse }) => worse.length > 0).length
      }),
      1
    )

  const failures = (rate: number): Model => (random) => ({
    failed: Array.makeBy(baseline.calls, random).filter((draw) => draw < rate).length
  })
  const delays = (millis: number): Model => (random) => ({ delay: millis * (0.8 + 0.4 * random()) })

  it.effect.each<[string, Model]>([
    ["calls that fail independently", failures(0.12)],
    ["a stall that fails many calls together", (random) => ({ calls: 1_000, failed: Math.floor(400 * random() ** 3) })],
    ["a warning in every other run", (random) => ({ warnings: Math.round(random()) })],
    ["a delay with two modes", (random) => ({ delay: (random() < 0.5 ? 1_000 : 2_200) + 50 * random() })],
    ["connections that vary tenfold", (random) => ({ connections: Math.round(10 * 10 ** random()) })]
  ])(
    "with %s in both releases, at most 0.2%% of the verdicts are regressions",
    ([, model]) => Effect.map(regressionsIn(model, model), (count) => assert.isAtMost(count, 0.002 * trials))
  )

  it.effect.each<[string, Model, Model]>([
    ["10% failed calls instead of none", failures(0), failures(0.1)],
    ["35% failed calls instead of 10%", failures(0.1), failures(0.35)],
    ["a delay of 2.5 s instead of 1 s, each within 20%", delays(1_000), delays(2_500)],
    ["a warning in every run", () => ({}), () => ({ warnings: 1 })]
  ])(
    "with %s, at least 95%% of the verdicts are regressions",
    ([, before, after]) => Effect.map(regressionsIn(before, after), (count) => assert.isAtLeast(count, 0.95 * trials))
  )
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
