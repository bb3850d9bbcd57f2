/**
 * Formats the faults and operations injected in a run, including those that were rejected or never exercised.
 */
import type { Deed } from "./Trouble.ts"

export const deeds = (all: ReadonlyMap<string, Deed>): ReadonlyArray<string> => [
  "Injected faults and operations:",
  ...[...all].map(([name, { done, refused }]) =>
    `  ${String(done).padStart(4)} ${name}${refused > 0 ? `, and ${refused} rejected` : ""}`
  ),
  ...[...all].filter(([, { done }]) => done === 0).map(([name, { lastRefusal }]) =>
    `  NOT EXERCISED: ${name} (${lastRefusal === null ? "never selected: the run was too short" : lastRefusal})`
  )
]
