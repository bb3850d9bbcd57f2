/**
 * Rules between settings. A rule is checked only if both values are valid; a wrong value has its own error message
 * already.
 */
import { doors } from "./Doors.ts"
import type { Values } from "./Settings.ts"
import type { ParsedSettings } from "./SettingsReader.ts"

/** The keys of settings with numbers. */
type NumberKey = { readonly [K in keyof Values]: Values[K] extends number | null ? K : never }[keyof Values]

/** The values that the node derives for settings that were not given. */
export type Derived = { readonly [K in NumberKey]?: number | null }

interface Constraint {
  readonly of: NumberKey
  readonly to: NumberKey
  /** The text between "must be" and the other setting's name. */
  readonly words: string
  readonly holds: (of: number, to: number) => boolean
}

const atMost = (of: NumberKey, to: NumberKey): Constraint => ({ of, to, words: "at most", holds: (a, b) => a <= b })
const atLeast = (of: NumberKey, to: NumberKey): Constraint => ({ of, to, words: "at least", holds: (a, b) => a >= b })
const lessThan = (of: NumberKey, to: NumberKey): Constraint => ({ of, to, words: "less than", holds: (a, b) => a < b })
const differentFrom = (of: NumberKey, to: NumberKey): Constraint => ({
  of,
  to,
  words: "another than",
  holds: (a, b) => a !== b
})

const constraints: ReadonlyArray<Constraint> = [
  // A single late or lost heartbeat must not cause an election.
  { of: "heartbeatMillis", to: "electionMillisMin", words: "less than half of", holds: (a, b) => 2 * a < b },
  // Timeouts are drawn between the two. If they are too close, votes may split for ever (§9.3).
  lessThan("electionMillisMin", "electionMillisMax"),
  lessThan("lostLeaderMillisMin", "lostLeaderMillisMax"),
  lessThan("lostLeaderMillisMax", "electionMillisMin"),
  // An idle leader takes a turn with each heartbeat, so a smaller step would lengthen every lease.
  atLeast("clockStepMillisMax", "heartbeatMillis"),
  // A longer step could count time in which another node has led.
  atMost("clockStepMillisMax", "electionMillisMin"),
  atMost("ttlMillisMin", "ttlMillisMax"),
  atMost("maxHoldMillisMin", "maxHoldMillisMax"),
  lessThan("valueBytesMax", "bodyBytesMax"),
  atMost("pageLengthDefault", "pageLengthMax"),
  differentFrom("httpPort", "raftPort"),
  differentFrom("rpcPort", "raftPort"),
  differentFrom("rpcPort", "httpPort"),
  ...doors.flatMap(({ setting }) => [
    differentFrom(setting, "raftPort"),
    differentFrom(setting, "httpPort"),
    differentFrom(setting, "rpcPort")
  ])
]

export const checkConstraints = ({ describe, values }: ParsedSettings, derived: Derived): ReadonlyArray<string> =>
  constraints.flatMap(({ holds, of, to, words }) => {
    const left = values[of] ?? derived[of] ?? null
    const right = values[to] ?? derived[to] ?? null
    return left === null || right === null || holds(left, right)
      ? []
      : [`${of} ${describe(of, left)}, but must be ${words} ${to}, which ${describe(to, right)}`]
  })
