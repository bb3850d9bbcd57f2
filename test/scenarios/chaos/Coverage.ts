/** Detects the faults and operations that a chaos run should have exercised, but has not. */
import type { Finding } from "./load/Verdict.ts"
import type { Chaos } from "./Report.ts"

type Coverage = Pick<Chaos, "actions" | "delayedCalls" | "diskObstacle" | "minutes" | "repairs">

/** A run of this length has time for every action several times. */
const longRunMinutes = 10

export const unexercised = (run: Coverage): ReadonlyArray<Finding> =>
  [...alwaysRejected(run), ...run.minutes >= longRunMinutes ? missing(run) : []]
    .map((message) => ({ rule: "vacuous run", message }))

const alwaysRejected = ({ actions }: Coverage): ReadonlyArray<string> =>
  [...actions].filter(([, { done, refused }]) => done === 0 && refused > 0)
    .map(([name, { lastError, refused }]) => `${name} was rejected all ${refused} times: ${lastError}`)

const missing = ({ actions, delayedCalls, diskObstacle, repairs }: Coverage): ReadonlyArray<string> => [
  ...[...actions].filter(([, { done, refused }]) => done + refused === 0).map(([name]) => `${name} never occurred`),
  ...diskObstacle === null && delayedCalls.sync === 0 ? ["the disk faults delayed no sync"] : [],
  ...repairs === 0 ? ["the flipped bits caused no repair"] : []
]
