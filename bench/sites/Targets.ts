/**
 * The results of the benchmark across sites, their table, and their target.
 */
import { distribution } from "../../test/support/Distribution.ts"

/** The round trip of each site's uplink. The round trip between two sites is the sum of theirs. */
export const uplinkMillis = { near: 10, distant: 60 }

/** One round trip from a client to a near leader, and one from the leader to the other near node. */
const limitMillis = 4 * uplinkMillis.near
const p90MillisMax = 1.25 * limitMillis + 10

export const pauseSeconds = [2, 20, 100] as const

export interface Row {
  readonly client: string
  /** The latencies of the acquires after each of `pauseSeconds`. */
  readonly millis: ReadonlyArray<ReadonlyArray<number>>
}

export const misses = (rows: ReadonlyArray<Row>): ReadonlyArray<string> =>
  rows.flatMap(({ client, millis }) =>
    pauseSeconds.flatMap((seconds, at) => {
      const { p90 } = distribution(millis[at] ?? [])
      return p90 <= p90MillisMax
        ? []
        : [`${client} after ${seconds} s: p90 ${p90.toFixed(0)} ms, target ${p90MillisMax}`]
    })
  )

export const head = ["p50 / p90 ms", ...pauseSeconds.map((seconds) => `after ${seconds} s`)]

export const cellsOf = ({ client, millis }: Row): ReadonlyArray<string> => [
  client,
  ...millis.map(distribution).map(({ p50, p90 }) => `${p50.toFixed(0)} / ${p90.toFixed(0)}`)
]
