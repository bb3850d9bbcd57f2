/**
 * Decides whether a combination of releases is clearly worse than old clients on old nodes.
 */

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

const isWorse = {
  failed: failsMoreOften,
  lost: (row, baseline) => row.lost > baseline.lost,
  connections: (row, baseline) => row.connections > 1.5 * baseline.connections + 5,
  warnings: (row, baseline) => row.warnings > 2 * baseline.warnings,
  delay: (row, baseline) => row.delay > 1.5 * baseline.delay + 200
} satisfies Record<string, (row: Figures, baseline: Figures) => boolean>

export type Figure = keyof typeof isWorse

export const figures = Object.keys(isWorse) as ReadonlyArray<Figure>

export interface Difference {
  readonly figure: Figure
  readonly row: Row
  readonly baseline: Row
}

const isBaseline = ({ clients, nodes }: Row): boolean => clients === "old" && nodes === "old"

/** The baselines in which most calls failed, as on a busy machine. Nothing could be clearly worse than those. */
export const unusableBaselines = (rows: ReadonlyArray<Row>): ReadonlyArray<Row> =>
  rows.filter((row) => isBaseline(row) && row.failed > row.calls / 2)

export const differencesIn = (rows: ReadonlyArray<Row>): ReadonlyArray<Difference> =>
  rows.flatMap((row) => {
    const baseline = rows.find((other) =>
      isBaseline(other) && other.situation === row.situation && other.client === row.client
    )
    if (baseline === undefined) throw new Error(`${row.situation} has no baseline for ${row.client}`)
    return figures.filter((figure) => isWorse[figure](row, baseline)).map((figure) => ({ figure, row, baseline }))
  })

const keyOf = ({ figure, row }: Difference): string =>
  [row.situation, row.client, row.clients, row.nodes, figure].join()

/** The differences that a second run has too. Among hundreds of comparisons, a few differ by chance. */
export const confirmed = (first: ReadonlyArray<Difference>, second: ReadonlyArray<Difference>) =>
  first.filter((difference) => second.map(keyOf).includes(keyOf(difference)))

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
export const isAccepted = ({ figure, row }: Difference, accepted: ReadonlyArray<Accepted>, changes: string): boolean =>
  accepted.some((entry) =>
    entry.situation === row.situation && (entry.client ?? row.client) === row.client && entry.figure === figure &&
    entry.changelog !== "" && changes.includes(entry.changelog)
  )
