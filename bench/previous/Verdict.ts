/**
 * Decides whether a combination of releases is clearly worse than old clients on old nodes. A situation is repeated
 * while it shows a difference, so noise costs a few runs, and only a difference that persists is a regression.
 */
import { Array, Number } from "effect"

export type Age = "old" | "new"

export interface Figures {
  readonly calls: number
  readonly failed: number
  readonly lost: number
  /** The connections that the clients opened. */
  readonly connections: number
  readonly warnings: number
  /** The mean duration of a call in milliseconds, whether it failed or not. */
  readonly delay: number
}

export interface Row extends Figures {
  readonly situation: string
  readonly client: string
  readonly clients: Age
  readonly nodes: Age
  /** The distinct errors, losses and warnings. */
  readonly messages: ReadonlyArray<string>
}

/** Some situations fail calls at random, so the rates must differ by over two standard errors. */
const failsMoreOften = (row: Figures, baseline: Figures): boolean => {
  const rate = (row.failed + baseline.failed) / (row.calls + baseline.calls)
  const standardError = Math.sqrt(rate * (1 - rate) * (1 / row.calls + 1 / baseline.calls))
  return row.failed / row.calls - baseline.failed / baseline.calls > 2 * standardError
}

/** Whether one run is clearly worse than one run of the baseline. */
const isWorse = {
  failed: failsMoreOften,
  lost: (row, baseline) => row.lost > baseline.lost,
  connections: (row, baseline) => row.connections > 1.5 * baseline.connections + 5,
  warnings: (row, baseline) => row.warnings > 2 * baseline.warnings,
  delay: (row, baseline) => row.delay > 1.5 * baseline.delay + 200
} satisfies Record<string, (row: Figures, baseline: Figures) => boolean>

export type Figure = keyof typeof isWorse

export const figures = Object.keys(isWorse) as ReadonlyArray<Figure>

/** One figure of one combination, in every run of its situation. */
export interface Difference {
  readonly figure: Figure
  readonly rows: Array.NonEmptyReadonlyArray<Row>
  readonly baselines: ReadonlyArray<Row>
}

/** The runs of a situation after which a difference is a regression. */
export const runsMax = 10

/** Of the 100 pairs of runs. That tolerates one outlier, and equal releases stay within it once in 1,300 times. */
const pairsNotWorseMax = 10

const levelOf = (figure: Figure, row: Row): number => figure === "failed" ? row.failed / row.calls : row[figure]

/**
 * Compares each run with each run of the baseline. At least half of these pairs must be clearly worse, and almost all
 * must be worse at all. The latter is a Mann-Whitney test, so it holds however much a figure varies between runs.
 */
const persists = ({ baselines, figure, rows }: Difference): boolean => {
  // A lock is not lost by chance, so one recurrence is enough.
  if (figure === "lost" && baselines.every(({ lost }) => lost === 0)) {
    return rows.filter(({ lost }) => lost > 0).length >= (rows.length < runsMax ? 1 : 2)
  }
  const pairs = Array.cartesian(rows, baselines)
  const clearlyWorse = pairs.filter(([row, baseline]) => isWorse[figure](row, baseline))
  // A tie counts half.
  const notWorse = pairs.map(([row, baseline]) => (1 + Math.sign(levelOf(figure, baseline) - levelOf(figure, row))) / 2)
  return clearlyWorse.length >= pairs.length / 2 && Number.sumAll(notWorse) <= pairsNotWorseMax
}

const isBaseline = ({ clients, nodes }: Row): boolean => clients === "old" && nodes === "old"

const combinationsIn = (rows: ReadonlyArray<Row>) =>
  Object.values(Array.groupBy(rows, (row) => [row.situation, row.client, row.clients, row.nodes].join()))

const comparisonsIn = (all: ReadonlyArray<Row>): ReadonlyArray<Difference> =>
  combinationsIn(all.filter((row) => !isBaseline(row))).flatMap((rows) => {
    const [{ client, situation }] = rows
    const baselines = all.filter((row) => isBaseline(row) && row.situation === situation && row.client === client)
    if (baselines.length === 0) throw new Error(`${situation} has no baseline for ${client}`)
    return figures.map((figure) => ({ figure, rows, baselines }))
  })

export const differencesIn = (rows: ReadonlyArray<Row>): ReadonlyArray<Difference> =>
  comparisonsIn(rows).filter(persists)

/** The differences of the first run that later runs have not confirmed. */
export const dismissedIn = (all: ReadonlyArray<Row>): ReadonlyArray<Difference> =>
  comparisonsIn(all).filter((one) => isWorse[one.figure](one.rows[0], one.baselines[0]!) && !persists(one))

/** The runs of each baseline whose calls mostly failed, as on a busy machine. Nothing could be clearly worse. */
export const unusableBaselines = (all: ReadonlyArray<Row>): ReadonlyArray<Array.NonEmptyReadonlyArray<Row>> =>
  combinationsIn(all.filter(isBaseline))
    .filter((rows) => rows.filter(({ calls, failed }) => failed > calls / 2).length > rows.length / 2)

const unusableRunsMax = 3

/** The situations that need another run. Among hundreds of comparisons, a few differ by chance. */
export const undecided = (all: ReadonlyArray<Row>, isIntended: (one: Difference) => boolean): ReadonlyArray<string> =>
  Array.dedupe([
    ...differencesIn(all).filter((one) => one.rows.length < runsMax && !isIntended(one)).map(({ rows }) => rows),
    ...unusableBaselines(all).filter((rows) => rows.length < unusableRunsMax)
  ].map(([{ situation }]) => situation))

/** A difference that a release makes on purpose. */
export interface Accepted {
  readonly situation: string
  /** The default is every client. */
  readonly client?: string
  readonly figure: Figure
  /** A quotation from the changelog entry that announces the difference. */
  readonly changelog: string
}

/** The first section of the changelog, which describes the current source. */
export const latestChanges = (changelog: string): string => changelog.split(/^## /m)[1] ?? ""

/** An entry applies only while `changes` has its quotation, so it cannot excuse a later release. */
export const isAccepted = (
  { figure, rows: [row] }: Difference,
  accepted: ReadonlyArray<Accepted>,
  changes: string
): boolean =>
  accepted.some((entry) =>
    entry.situation === row.situation && (entry.client ?? row.client) === row.client && entry.figure === figure &&
    entry.changelog !== "" && changes.includes(entry.changelog)
  )
