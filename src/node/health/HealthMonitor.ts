/**
 * The fiber that watches the cluster's health. It samples this node four times per second. Once per second it exchanges
 * reports, logs the diagnoses that begin or end and, on the leader, moves leadership to a faster voter.
 */
import { Effect, Equal, Queue } from "effect"
import { Event } from "../../raft/Event.ts"
import * as LeadershipTransfer from "../../raft/LeadershipTransfer.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, leaderOf, type Leading } from "../../raft/RaftState.ts"
import * as CoalescedTimers from "../../time/CoalescedTimers.ts"
import { type FileState, FileStates } from "../../transport/keys/WatchedKeyFiles.ts"
import type { Replica } from "../ReplicaAssembly.ts"
import type { Changes } from "./ClusterHealth.ts"
import { type Diagnosis, expiringCertificate, overload } from "./Diagnosis.ts"
import { Hysteresis } from "./Hysteresis.ts"
import { BusyMillis, CpuMillis } from "./Measurements.ts"
import { bestMove, impairmentsIn, isPostponed, type Move } from "./Placement.ts"
import type { Survey } from "./Survey.ts"

const sampleMillis = 250
const checkMillis = 1_000

export const run = Effect.fnUntraced(
  function*(replica: Replica): Effect.fn.Return<never, never, CpuMillis | FileStates> {
    const { comparison, env: { config, now, wallNow }, health, healthExchange, logWriter, repair } = replica
    const [busyMillis, cpuMillis, files] = [yield* BusyMillis, yield* CpuMillis, yield* FileStates]
    const place = makePlacer(replica)
    let checked = { atMillis: now(), cpuMillis: cpuMillis() }
    while (true) {
      const [startMillis, busyBefore] = [now(), busyMillis()]
      const pauseMillis = CoalescedTimers.pauseMillis(startMillis, sampleMillis)
      yield* Effect.sleep(pauseMillis)
      const elapsedMillis = now() - startMillis
      healthExchange.vitals.sample(Math.max(0, elapsedMillis - pauseMillis), logWriter.syncMillis)
      const hasChanged = healthExchange.vitals.sampleUtilization((busyMillis() - busyBefore) / elapsedMillis)
      // The admission windows of the followers should not wait for the next check.
      if (hasChanged && isLeading(replica.state)) healthExchange.exchange()
      if (now() - checked.atMillis < checkMillis - sampleMillis / 2) continue
      const previous = checked
      checked = { atMillis: now(), cpuMillis: cpuMillis() }
      healthExchange.vitals.sampleCpu((checked.cpuMillis - previous.cpuMillis) / (checked.atMillis - previous.atMillis))
      const survey = healthExchange.exchange()
      const local = [
        ...certificateDiagnoses(config.nodeId, files, wallNow()),
        ...replica.corruptions.diagnoses,
        ...repair.diagnoses,
        ...comparison.diagnoses,
        // Without a leader, requests queue under any load.
        ...leaderOf(replica.state) === null ? [] : overload(config.nodeId, replica.admissionControl.readings)
      ]
      yield* logChanges(health.check(survey, local))
      const impairments = impairmentsIn(survey)
      // If the inbox is full, the next check finds the same difference.
      if (!Equal.equals(impairments, replica.state.impairments)) {
        Queue.offerUnsafe(replica.inbox, Event.HealthChanged({ impairments }))
      }
      if (config.leaderPlacement !== "off") yield* place(survey)
    }
  }
)

const logChanges = Effect.fnUntraced(function*({ began, ended }: Changes) {
  for (const { cause, message } of began) yield* Effect.annotateLogs(Effect.logWarning(message), { cause })
  for (const { cause, message } of ended) yield* Effect.annotateLogs(Effect.logInfo(`resolved: ${message}`), { cause })
})

/** Reports the certificate that expires first, if it is due for renewal. */
const certificateDiagnoses = (
  self: NodeId,
  files: ReadonlyMap<string, FileState>,
  nowMillis: number
): ReadonlyArray<Diagnosis> =>
  [...files.values()]
    .flatMap(({ expiry }) => expiry !== null && nowMillis >= expiry.overdueAtMillis ? expiry : [])
    .toSorted((a, b) => a.endsAtMillis - b.endsAtMillis)
    .slice(0, 1)
    .map(({ endsAtMillis, what }) => expiringCertificate(self, what, endsAtMillis - nowMillis))

/** Returns the placement check. A sick leader yields after three checks, and a distant leader after ten. */
const makePlacer = (replica: Replica): (survey: Survey) => Effect.Effect<void> => {
  const { administration, healthExchange } = replica
  const [urgent, worthwhile] = [new Hysteresis(3), new Hysteresis(10)]
  return (survey) => {
    const { state } = replica
    const move = isLeading(state) ? bestMove(survey, survey.voters.filter((id) => canTakeOver(state, id))) : null
    urgent.check(move !== null && move.reason !== "distant")
    worthwhile.check(move !== null)
    if (move === null || !(move.reason === "distant" ? worthwhile : urgent).isOn) return Effect.void
    if (isPostponed(move, healthExchange.lastTransfer, state.term)) return Effect.void
    administration.placeLeader(move.to, state.term)
    return logMove(move)
  }
}

/** Whether a voter can become leader without first catching up, during which the leader would accept no commands. */
const canTakeOver = (state: Leading, id: NodeId): boolean =>
  LeadershipTransfer.isCaughtUp(state, id) && LeadershipTransfer.refusal(state, id) === null

const logMove = ({ fromMillis, reason, to, toMillis }: Move): Effect.Effect<void> =>
  Effect.annotateLogs(Effect.logInfo(`transferring leadership to ${to}, which commits faster`), {
    reason,
    commitMs: fromMillis,
    targetCommitMs: toMillis
  })
