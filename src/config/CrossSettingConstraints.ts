/**
 * Constraints between pairs of settings. A constraint is checked only if both values are valid, because an invalid
 * value already has its own error.
 */
import { compatPortSettings } from "./CompatPorts.ts"
import type { Values } from "./Settings.ts"
import type { ParsedSettings } from "./SettingsReader.ts"

/** The keys of numeric settings. */
type NumberKey = { readonly [K in keyof Values]: Values[K] extends number | null ? K : never }[keyof Values]

/** The values that the node derives for settings that were not given. */
export type Derived = { readonly [K in NumberKey]?: number | null }

interface Constraint {
  readonly of: NumberKey
  readonly to: NumberKey
  /** The relation as it appears in the error message, such as "at most". */
  readonly relation: string
  readonly holds: (of: number, to: number) => boolean
}

const atMost = (of: NumberKey, to: NumberKey): Constraint => ({ of, to, relation: "at most", holds: (a, b) => a <= b })
const atLeast = (of: NumberKey, to: NumberKey): Constraint => ({
  of,
  to,
  relation: "at least",
  holds: (a, b) => a >= b
})
const lessThan = (of: NumberKey, to: NumberKey): Constraint => ({
  of,
  to,
  relation: "less than",
  holds: (a, b) => a < b
})
const differentFrom = (of: NumberKey, to: NumberKey): Constraint => ({
  of,
  to,
  relation: "different from",
  holds: (a, b) => a !== b
})

const constraints: ReadonlyArray<Constraint> = [
  // A single late or lost heartbeat must not cause an election.
  { of: "heartbeatMillis", to: "electionMillisMin", relation: "less than half of", holds: (a, b) => 2 * a < b },
  // Timeouts are drawn from this range. If it is too narrow, votes can split forever (§9.3).
  lessThan("electionMillisMin", "electionMillisMax"),
  lessThan("lostLeaderMillisMin", "lostLeaderMillisMax"),
  lessThan("lostLeaderMillisMax", "electionMillisMin"),
  // An idle leader advances its clock once per heartbeat, so a smaller step would lengthen every lease.
  atLeast("clockStepMillisMax", "heartbeatMillis"),
  // A larger step could count time during which another node was leader.
  atMost("clockStepMillisMax", "electionMillisMin"),
  atMost("ttlMillisMin", "ttlMillisMax"),
  atMost("maxHoldMillisMin", "maxHoldMillisMax"),
  lessThan("valueBytesMax", "bodyBytesMax"),
  atMost("pageLengthDefault", "pageLengthMax"),
  differentFrom("httpPort", "raftPort"),
  differentFrom("rpcPort", "raftPort"),
  differentFrom("rpcPort", "httpPort"),
  ...compatPortSettings.flatMap(({ setting }) => [
    differentFrom(setting, "raftPort"),
    differentFrom(setting, "httpPort"),
    differentFrom(setting, "rpcPort")
  ])
]

export const checkConstraints = ({ describe, values }: ParsedSettings, derived: Derived): ReadonlyArray<string> =>
  constraints.flatMap(({ holds, of, to, relation }) => {
    const left = values[of] ?? derived[of] ?? null
    const right = values[to] ?? derived[to] ?? null
    return left === null || right === null || holds(left, right)
      ? []
      : [`${of} ${describe(of, left)}, but must be ${relation} ${to}, which ${describe(to, right)}`]
  })
