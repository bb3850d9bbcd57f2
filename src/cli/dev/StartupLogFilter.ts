/**
 * Filters the nodes' logs during startup. A terminal shows only warnings and errors, because elections and failed
 * connections are normal until every node is listening, but look like faults to a new user. If startup fails, the
 * buffered lines are printed too.
 */
import { Console, Effect } from "effect"
import { stripVTControlCharacters } from "node:util"

export interface StartupLog {
  /** Returns the handler for one node's log lines. */
  readonly lines: (prefix: string) => (line: string) => Effect.Effect<void>
  /** Prints the buffered lines and stops filtering. */
  readonly show: Effect.Effect<void>
  /** Discards the buffered lines and stops filtering. */
  readonly discard: Effect.Effect<void>
}

export const make = (isQuiet: boolean): StartupLog => {
  let buffered: Array<string> | null = isQuiet ? [] : null
  const lines = (prefix: string) => {
    let isInfo = false
    return (line: string) =>
      Effect.suspend(() => {
        const level = /^\d\d:\d\d:\d\d\.\d{3} ([A-Z]+)/.exec(stripVTControlCharacters(line))?.[1]
        // A line without a level continues the previous entry.
        if (level !== undefined) isInfo = level === "INFO"
        if (buffered === null || !isInfo) return Console.error(prefix + line)
        buffered.push(prefix + line)
        return Effect.void
      })
  }
  const discard = Effect.sync(() => {
    buffered = null
  })
  const show = Effect.suspend(() => {
    const pending = buffered ?? []
    buffered = null
    return Effect.forEach(pending, (line) => Console.error(line), { discard: true })
  })
  return { lines, show, discard }
}
