/**
 * The results of the start benchmark, their table, and the targets that they must meet.
 */
import { ratio, spread } from "../lib/Measured.ts"

/** The names of the programs that have targets. */
export const names = {
  rpc: "TypeScript over RPC",
  stream: "TypeScript on a stream",
  run: "`holdfast run NAME -- true`",
  status: "`holdfast status`",
  python: "Python"
}

/** The runs of one program against one cluster. */
export interface Row {
  readonly program: string
  /** The program that shows what the runtime alone costs. */
  readonly runtime?: string | undefined
  readonly hasKey: boolean
  readonly millis: ReadonlyArray<number>
  /** The peak resident memory of the program's largest process. */
  readonly megabytes: ReadonlyArray<number>
}

interface Target {
  /** The longest duration, as a multiple of the runtime's. */
  readonly relative: number
  readonly megabytes?: number
}

/** The targets apply without an access key. `bench/README.md` has the measured values and the reasons. */
const targets: Readonly<Record<string, Target>> = {
  [names.rpc]: { relative: 9, megabytes: 92 },
  [names.stream]: { relative: 8, megabytes: 90 },
  [names.run]: { relative: 8, megabytes: 80 },
  [names.status]: { relative: 4.5 },
  [names.python]: { relative: 2.5 }
}

const relativeOf = ({ hasKey, millis, runtime }: Row, rows: ReadonlyArray<Row>): number | null => {
  const bare = rows.find((row) => row.program === runtime && row.hasKey === hasKey)
  return bare === undefined ? null : ratio(millis, bare.millis).median
}

/** Describes each target that the rows miss. */
export const misses = (rows: ReadonlyArray<Row>): ReadonlyArray<string> =>
  rows.flatMap((row) => {
    const target = targets[row.program]
    if (row.hasKey || target === undefined) return []
    const [relative, megabytes] = [relativeOf(row, rows) ?? Infinity, spread(row.megabytes).median]
    return [
      ...relative <= target.relative
        ? []
        : [`${row.program} takes ${relative.toFixed(2)} times as long as its runtime, not ${target.relative}`],
      ...megabytes <= (target.megabytes ?? Infinity)
        ? []
        : [`${row.program} needs ${megabytes.toFixed(1)} MB, not ${target.megabytes}`]
    ]
  })

export const head = ["process", "ms", "relative", "peak MB", "with a key: ms", "relative", "peak MB"]

/** One line of medians for each program. */
export const cellsOf = (rows: ReadonlyArray<Row>): ReadonlyArray<ReadonlyArray<string>> => {
  const figuresOf = (row: Row | undefined) =>
    row === undefined ? ["", "", ""] as const : [
      spread(row.millis).median.toFixed(0),
      relativeOf(row, rows)?.toFixed(1) ?? "",
      spread(row.megabytes).median.toFixed(0)
    ] as const
  return rows.filter(({ hasKey }) => !hasKey).map((row) => {
    const withKey = rows.find(({ hasKey, program }) => hasKey && program === row.program)
    return [row.program, ...figuresOf(row), ...figuresOf(withKey)]
  })
}
