/** The other parties of a random run, which bypass the proxy: a competing client, and an operator who revokes locks. */
import { Effect } from "effect"
import type { Rng } from "../../../../src/sim/Rng.ts"
import { nowMillis } from "../../../support/Now.ts"
import { contendedLocks } from "./Application.ts"
import type { History, Job, Revocation } from "./History.ts"
import type { Testbed } from "./Testbed.ts"

export type Operator = ReturnType<typeof make>

export const make = ({ list, send }: Testbed, history: History, prefix: string, rng: Rng) => ({
  contend: Effect.gen(function*() {
    yield* Effect.sleep(rng.between(0, 1_000))
    const lock = rng.pick(contendedLocks.filter((each) => !("shared" in each)))
    const session = (yield* send("/v1/sessions", { ttlMs: 5_000 }))!["session"]
    yield* send("/v1/locks/acquire", { ...lock, name: prefix + lock.name, session, waitMs: 2_000 })
    yield* Effect.delay(send("/v1/sessions/end", { session }), rng.between(0, 1_500))
  }),

  /** Force-releases a grant of a matching job. The client may not have received that grant yet. */
  revoke: Effect.fnUntraced(function*(matches: (job: Job) => boolean) {
    const grants = (yield* list(prefix)).flatMap(({ holders, name }) =>
      holders.flatMap(({ token, value = "" }) => {
        const job = history.jobs.get(value)
        return job !== undefined && matches(job) ? [{ job, name, token }] : []
      })
    )
    if (grants.length === 0) return
    const { job, name, token } = rng.pick(grants)
    const revocation: Revocation = { token, withinMs: rng.pick([0, rng.between(1, 3_000)]) }
    job.revocations.push(revocation)
    history.log(job.options.value, `the operator frees token ${token} within ${revocation.withinMs} ms`)
    if (yield* send("/v1/locks/free", { name, ...revocation })) revocation.confirmedAt = nowMillis()
  }),

  /** Ends the session of a running or recent job. That session may hold a lock, wait, or be idle. */
  endSession: Effect.gen(function*() {
    const sessions = [...history.jobs.values()]
      .filter(({ doneAt = Infinity }) => doneAt > nowMillis() - 500)
      .flatMap((job) => [...job.sessions].filter((session) => !history.endedSessions.has(session)))
    if (sessions.length === 0) return
    const session = rng.pick(sessions)
    history.endedSessions.set(session, Infinity)
    history.log(session, `the operator ends session ${session}`)
    yield* send("/v1/sessions/end", { session })
    history.endedSessions.set(session, nowMillis())
  })
})
