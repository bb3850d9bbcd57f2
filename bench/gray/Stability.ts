/**
 * Counts the leadership changes of a healthy cluster under full load. Leader placement must not mistake load for a
 * fault, and neither the nodes nor the clients may slow down over time.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import * as Generator from "../peers/holdfast/Generator.ts"
import type { TimedFigures } from "../peers/holdfast/main.ts"
import { loads } from "../peers/Peers.ts"
import type { RunRequest } from "../peers/System.ts"
import { number } from "../report/Markdown.ts"

export interface Stability {
  readonly load: string
  readonly seconds: number
  readonly perSecond: number
  readonly windows: TimedFigures["windows"]
  /** Every election and every transfer starts a new term. */
  readonly newTerms: number
}

/** Runs each of the two loads that saturate a cluster for half of the time. */
export const measure = Effect.fnUntraced(function*(totalSeconds: number) {
  const nodes = yield* Cluster.make(Array.from({ length: 3 }, () => Cluster.loopback))
  const currentTerm = Effect.map(Effect.orDie(Cluster.caughtUp(nodes)), ({ term }) => term)
  const generator = yield* Generator.start(Cluster.addressesOf(nodes))
  const seconds = totalSeconds / 2
  const rows: Array<Stability> = []
  let term = yield* currentTerm
  for (const { name, ...load } of [loads.fleet, loads.shared]) {
    yield* Console.error(`${name}, for ${seconds} s`)
    const { perSecond, windows } = yield* generator.ask<TimedFigures>({ ...load, seconds } satisfies RunRequest)
    const newTerms = (yield* currentTerm) - term
    rows.push({ load: name, seconds, perSecond, windows, newTerms })
    term += newTerms
  }
  return rows
}, Effect.scoped)

export const head = ["load", "seconds", "cycles/s", "in successive periods of 30 s", "leadership changes"]

export const cellsOf = ({ load, newTerms, perSecond, seconds, windows }: Stability): ReadonlyArray<string> => [
  load,
  `${seconds}`,
  number(perSecond, 0),
  windows.map((rate) => number(rate, 0)).join(" · "),
  `${newTerms} ${newTerms === 0 ? "✓" : "✗"}`
]
