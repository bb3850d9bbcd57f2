/**
 * What the nodes log. While they start, a terminal shows only warnings and errors: elections and links that fail until
 * every node listens look like trouble to a first user, and are none. When a start goes wrong, all of it is shown.
 */
import { Console, Effect } from "effect"
import { stripVTControlCharacters } from "node:util"

export interface StartLog {
  /** Makes what takes the lines of one node. */
  readonly lines: (prefix: string) => (line: string) => Effect.Effect<void>
  /** Shows what was held back, and everything from then on. */
  readonly show: Effect.Effect<void>
  /** Shows everything from then on. */
  readonly forget: Effect.Effect<void>
}

export const make = (isQuiet: boolean): StartLog => {
  let held: Array<string> | null = isQuiet ? [] : null
  const lines = (prefix: string) => {
    let isNews = false
    return (line: string) =>
      Effect.suspend(() => {
        const level = /^\d\d:\d\d:\d\d\.\d{3} ([A-Z]+)/.exec(stripVTControlCharacters(line))?.[1]
        // A line without a level goes on with the entry before it.
        if (level !== undefined) isNews = level === "INFO"
        if (held === null || !isNews) return Console.error(prefix + line)
        held.push(prefix + line)
        return Effect.void
      })
  }
  const forget = Effect.sync(() => {
    held = null
  })
  const show = Effect.suspend(() => {
    const late = held ?? []
    held = null
    return Effect.forEach(late, (line) => Console.error(line), { discard: true })
  })
  return { lines, show, forget }
}
