/**
 * The events that the test programs report as JSON lines, and the invariants that these events must satisfy.
 */

export interface Fact {
  /** Milliseconds on the monotonic clock, which all processes of a machine share. */
  readonly at: number
  readonly program: string
  readonly did: "started" | "waits" | "granted" | "releasing" | "lost" | "rejected" | "observed" | "ended"
  readonly lock?: string
  readonly token?: number
  readonly detail?: string
}

/** Finds locks that were lost, rejected, held by two clients at once, or granted with a token that did not increase. */
export const faultsIn = (facts: ReadonlyArray<Fact>): ReadonlyArray<string> => [
  ...facts.filter(({ did }) => did === "lost" || did === "rejected").map(describe),
  ...[...Map.groupBy(facts, ({ lock }) => lock).values()].flatMap(faultsOfLock)
]

const faultsOfLock = (facts: ReadonlyArray<Fact>): ReadonlyArray<string> => {
  const faults: Array<string> = []
  let holder: Fact | null = null
  let last = 0
  for (const fact of facts.toSorted((one, other) => one.at - other.at)) {
    const { did, token = 0 } = fact
    if (did === "releasing" && holder?.token === token) holder = null
    if (did !== "granted") continue
    if (holder !== null) faults.push(`${describe(fact)}, while ${holder.program} held it with ${holder.token}`)
    if (token <= last) faults.push(`${describe(fact)}, after ${last}`)
    holder = fact
    last = Math.max(last, token)
  }
  return faults
}

const describe = ({ did, lock = "", program, token, detail = "" }: Fact): string =>
  [program, did, lock, token === undefined ? "" : `with token ${token}`, detail].filter((word) => word !== "").join(" ")
