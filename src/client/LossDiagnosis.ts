/**
 * Explains a lost lock from what the client has observed since the start of the lease.
 */
import { Schema } from "effect"
import { type LossCause, lossCauses } from "../api/LossReport.ts"
import type { Problem } from "../api/rpc/StreamProtocol.ts"

export const Diagnosis = Schema.Struct({
  /** Later releases may add causes. */
  cause: Schema.Literals(lossCauses),
  /** The explanation in the error's message. */
  detail: Schema.String,
  /** The time since the client sent its last successful renewal. */
  sinceRenewalMs: Schema.Natural,
  /** How long this process was paused or blocked during that time. */
  pauseMs: Schema.Natural,
  /** The latest error of each node during that time. */
  failures: Schema.Record(Schema.String, Schema.String),
  /** Who force-released the lock, if a node has reported that. */
  by: Schema.NullOr(Schema.String),
  /** The reason that was given for the force-release. */
  reason: Schema.NullOr(Schema.String)
})
export type Diagnosis = typeof Diagnosis.Type

export interface NodeFailure {
  readonly node: string
  readonly kind: Extract<LossCause, "credentials" | "no-leader" | "unreachable" | "slow"> | "no-credentials"
  readonly text: string
}

export interface ConnectionFacts {
  readonly sinceRenewalMs: number
  readonly pauseMs: number
  readonly failures: ReadonlyArray<NodeFailure>
  /** The time since anything arrived on any connection, and the addresses that the client has tried since. */
  readonly silenceMs: number
  readonly silentAddresses: ReadonlyArray<string>
  /** Whether a stream or an RPC connection is open. */
  readonly hasStream: boolean
}

export interface SessionFacts extends ConnectionFacts {
  readonly ttlMillis: number
  readonly progressMillis: number | undefined
  readonly isRenewing: boolean
  /** The node's error that has ended the session, if any. */
  readonly problem: Problem | null
}

export interface LossFacts extends SessionFacts {
  readonly reason: "expired" | "session-ended" | "max-hold" | "freed" | "no-progress"
  readonly maxHoldMillis: number | undefined
  readonly notice: ForceRelease | null
}

interface ForceRelease {
  readonly by?: string
  readonly reason?: string | null
}

export const diagnose = (observed: LossFacts): Diagnosis => {
  const facts = isSilent(observed) ? withSilentAddresses(observed) : observed
  const { failures, notice, pauseMs, problem, sinceRenewalMs } = facts
  const ofSession = problem?._tag === "SessionExpired" ? problem.forceRelease : undefined
  const forced: ForceRelease | undefined = facts.reason === "freed" ? notice ?? {} : ofSession
  const [cause, detail] = forced === undefined ? explain(facts) : explainForceRelease(forced)
  return {
    cause,
    detail,
    sinceRenewalMs,
    pauseMs,
    failures: Object.fromEntries(failures.map(({ node, text }) => [node, text])),
    by: forced?.by || null,
    reason: forced?.reason || null
  }
}

export const lostMessage = (lock: string, token: number, { detail }: Diagnosis): string =>
  `Lost ${JSON.stringify(lock)} (token ${token}): ${detail}.`

/** A renewal is due after a third of the TTL, so this silence means that no ping, dial or request had a response. */
const isSilent = ({ failures, silenceMs, silentAddresses, ttlMillis }: SessionFacts): boolean =>
  silentAddresses.length > 0 && silenceMs >= ttlMillis / 2 && failures.every(({ kind }) => kind !== "slow")

const withSilentAddresses = (facts: LossFacts): LossFacts => {
  const unexplained = facts.silentAddresses.filter((address) => facts.failures.every(({ node }) => node !== address))
  const silent = unexplained.map((node): NodeFailure => ({ node, kind: "unreachable", text: "no response" }))
  return { ...facts, failures: [...facts.failures, ...silent] }
}

type Explanation = readonly [cause: LossCause, detail: string]

const explainForceRelease = ({ by, reason }: ForceRelease): Explanation => [
  "force-released",
  `force-released${by ? ` by ${JSON.stringify(by)}` : ""}${reason ? `: ${JSON.stringify(reason)}` : ""}`
]

const explain = (facts: LossFacts): Explanation => {
  const { failures, maxHoldMillis, pauseMs, problem, progressMillis, reason, ttlMillis } = facts
  const has = (kind: NodeFailure["kind"]) => failures.some((failure) => failure.kind === kind)
  if (reason === "max-hold") return ["max-hold", `it reached its maximum hold${limit("of", maxHoldMillis)}`]
  if (pauseMs >= ttlMillis / 2) {
    return [
      "paused",
      `this process was paused or blocked for ${seconds(pauseMs)}, and the TTL is ${seconds(ttlMillis)}`
    ]
  }
  if (reason === "no-progress") return [reason, `its work reported no progress${limit("within", progressMillis)}`]
  const list = listOf(failures)
  if (has("credentials")) return ["credentials", `the client's credentials were rejected${list}`]
  if (has("no-credentials")) return ["credentials", `the client's credentials could not be read${list}`]
  if (problem?._tag === "SessionExpired") return ["unknown", "the cluster ended its session, and the cause is unknown"]
  const expired = `no renewal succeeded for ${seconds(facts.sinceRenewalMs)}`
  if (has("no-leader")) return ["no-leader", `${expired}, and a node reported that it had no leader${list}`]
  if (isSilent(facts) || (has("unreachable") && !has("slow") && !facts.hasStream)) {
    return ["unreachable", `${expired}, and no node was reachable${list}`]
  }
  return facts.isRenewing || failures.length > 0
    ? ["slow", `${expired}, because responses were late or missing${list}`]
    : ["unknown", `${expired}, and the cause is unknown`]
}

const seconds = (millis: number): string => `${Math.round(millis / 100) / 10} s`

const limit = (preposition: string, millis: number | undefined): string =>
  millis === undefined ? "" : ` ${preposition} ${seconds(millis)}`

const listedMax = 5

const listOf = (failures: ReadonlyArray<NodeFailure>): string => {
  const byText = new Map<string, Set<string>>()
  for (const { node, text } of failures.toSorted((a, b) => a.node < b.node ? -1 : 1).slice(0, listedMax)) {
    byText.set(text, (byText.get(text) ?? new Set<string>()).add(node))
  }
  const groups = Array.from(byText, ([text, nodes]) => `${[...nodes].join(", ")}: ${text}`)
  return groups.length === 0 ? "" : ` (${groups.join("; ")})`
}
