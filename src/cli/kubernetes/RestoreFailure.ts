/**
 * Ends a restore that failed or was interrupted: restarts the old cluster if that is safe, and describes the state of
 * the installation and how to continue. After Ctrl-C the nodes stay stopped, and pods that a controller has scaled up
 * keep running.
 */
import { Effect } from "effect"
import type { Claim, Installation, Step } from "./Installation.ts"
import type { Plan } from "./Plan.ts"

export interface Progress {
  /** Whether this restore or an earlier one may have replaced the data of only some volumes. */
  isUnfinished: boolean
}

/** The claims of the plan that have been deleted, or are about to be. */
export const missingClaims = (installation: Installation, plan: Plan): Step<ReadonlyArray<Claim>> =>
  Effect.map(
    installation.claims,
    (claims) => plan.claims.filter(({ uid }) => !claims.some((claim) => claim.uid === uid && !claim.isTerminating))
  )

/** Restores the replica count of the plan if that is safe. Returns a description of the resulting state. */
export const rollBack = (installation: Installation, plan: Plan, progress: Progress): Effect.Effect<string> => {
  const { replicas } = plan.size
  const state = describeState(installation, plan, progress)
  if (progress.isUnfinished || replicas === 0) return state
  return Effect.gen(function*() {
    const isStopped = (yield* installation.size).replicas === 0
    // A pod would get a new claim in place of a missing one, whose volume may still exist.
    if (!isStopped || (yield* missingClaims(installation, plan)).length > 0) return yield* state
    // This write fails if another restore has taken over, which needs the nodes to stay stopped.
    yield* installation.writeJournal(plan.journal)
    yield* installation.scale(replicas)
    return `${unchanged}, and scaled the StatefulSet back to ${replicas} replicas. ${rerun}`
  }).pipe(
    Effect.catch(({ message }) => Effect.map(state, (text) => `Could not restart the nodes: ${message}\n${text}`))
  )
}

export const describeState = Effect.fnUntraced(function*(installation: Installation, plan: Plan, progress: Progress) {
  const size = yield* installation.size.pipe(Effect.timeout("10 seconds"), Effect.orElseSucceed(() => null))
  const scale = `the StatefulSet ${size === null ? "may be stopped" : `has ${size.replicas} replicas`}`
  if (progress.isUnfinished) {
    return `The restore is unfinished, and ${scale}. Do not scale it up: the volumes may belong to different ` +
      `clusters. ${rerun}`
  }
  const state = `${unchanged}, and ${scale}. ${rerun}`
  return size !== null && size.replicas > 0 ? state : `${state}\nTo abandon the restore instead, make sure that the ` +
    `volumes still have the old cluster's data, and run:\n  ${installation.scaleCommand(plan.journal.replicas)}`
})

const unchanged = "This command replaced no data"

const rerun = "To continue the restore, run the command again."
