/**
 * The response schemas of two lock endpoints: `explain` (the queue with estimated waits) and `history` (current and
 * past holders).
 *
 * Timestamps are for display only. They come from the leaders' wall clocks, which may disagree or jump.
 */
import { Schema } from "effect"
import { losses, returns } from "../lock/EndReason.ts"
import { completed, LockMode, optionalAccount, optionalRunKey } from "./FieldSchemas.ts"
import { openEnum } from "./OpenEnum.ts"
import { CycleStep, Holder } from "./Problems.ts"
import { Notice } from "./SessionEndpoints.ts"

const Waiter = Schema.Struct({
  position: Schema.Natural,
  label: Schema.String,
  owner: Schema.String,
  mode: LockMode,
  waitedMs: Schema.Natural,
  waitEndsInMs: Schema.Natural,
  estimatedWaitMs: Schema.NullOr(Schema.Natural),
  account: optionalAccount,
  runKey: optionalRunKey
}).annotate({ identifier: "Waiter" })

/** The lock's completed run keys, newest first. Absent if there are none. */
const completions = Schema.optionalKey(Schema.Array(
  Schema.Struct({
    runKey: Schema.String,
    token: Schema.Natural,
    label: Schema.String,
    completedAtMs: Schema.Natural,
    account: optionalAccount
  }).annotate({ identifier: "Completion" })
))

const Estimate = Schema.Struct({
  waitMs: Schema.NullOr(Schema.Natural),
  atMostMs: Schema.NullOr(Schema.Natural),
  typicalHoldMs: Schema.NullOr(Schema.Natural),
  holdsSeen: Schema.Natural
}).annotate({ identifier: "Estimate" })

/**
 * The chain of locks that blocks the holder, ending with the root cause. Absent if the holder is not waiting. `name` is
 * null for a lock that the caller is not permitted to read.
 */
export const waitingOn = Schema.optionalKey(Schema.Array(
  Schema.Struct({
    name: Schema.NullOr(Schema.String),
    position: Schema.optionalKey(Schema.Natural),
    label: Schema.optionalKey(Schema.String),
    owner: Schema.optionalKey(Schema.String)
  }).annotate({ identifier: "WaitingStep" })
))

export const Explanation = Schema.Struct({
  name: Schema.String,
  mode: Schema.NullOr(LockMode),
  permits: Schema.Natural,
  holders: Schema.Array(Holder),
  queueLength: Schema.Natural,
  lockDelayLeftMs: Schema.Natural,
  lastToken: Schema.NullOr(Schema.Natural),
  queue: Schema.Array(Waiter),
  estimate: Estimate,
  notices: Schema.optionalKey(Schema.Array(Notice)),
  circle: Schema.optionalKey(Schema.Array(CycleStep)),
  waitingOn,
  completions
}).annotate({ identifier: "Explanation" })
export type Explanation = typeof Explanation.Type

const Hold = Schema.Struct({
  token: Schema.Natural,
  label: Schema.String,
  owner: Schema.String,
  mode: LockMode,
  grantedAt: Schema.NullOr(Schema.String),
  endedAt: Schema.NullOr(Schema.String),
  heldMs: Schema.Natural,
  ended: Schema.NullOr(openEnum([...returns, ...losses])),
  account: optionalAccount,
  runKey: optionalRunKey,
  completed
}).annotate({ identifier: "Hold" })
export type Hold = typeof Hold.Type

export const History = Schema.Struct({ name: Schema.String, history: Schema.Array(Hold), completions }).annotate({
  identifier: "History"
})
export type History = typeof History.Type
