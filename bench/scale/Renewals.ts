/**
 * Measures the CPU cost of renewing many idle sessions. Like the client library, it renews each session after a third
 * of its TTL, with one operation per session. Renewals are spread evenly over time.
 */
import { Console, Effect } from "effect"
import type { SessionId } from "../../src/api/FieldSchemas.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import * as NodeProbe from "../../test/support/NodeProbe.ts"
import * as BatchClient from "./BatchClient.ts"
import * as Sessions from "./Sessions.ts"

export interface Options {
  readonly sessions: number
  /** The number of connections, over which the sessions are distributed evenly. */
  readonly connections: number
  readonly ttlMillis: number
  readonly seconds: number
  readonly rounds: number
}

export interface Run {
  /** The leader's CPU utilization as a fraction of one core. The value may exceed 1. */
  readonly leaderShare: number
  readonly followerShare: number
  readonly renewalsPerSecond: number
}

export interface Results extends Options {
  /** The leader's CPU utilization before any session was opened. */
  readonly idleLeaderShare: number
  /** The number of sessions that were not renewed in time. */
  readonly ended: number
  readonly runs: ReadonlyArray<Run>
}

export const measure = Effect.fnUntraced(function*(options: Options) {
  const nodes = yield* Cluster.make([1, 2, 3].map(() => Cluster.loopback))
  const { followers: [follower], leader } = yield* Cluster.caughtUp(nodes)
  if (follower === undefined) return yield* Effect.die(new Error("there is no follower"))
  const [address = ""] = Cluster.addressesOf([leader])
  const idleLeaderShare = yield* NodeProbe.coreShare(leader, options.seconds)
  const join = joining(address, options)
  yield* Effect.forEach(Array.from({ length: options.connections }), () => join, { concurrency: connecting })
  yield* Effect.sleep(options.ttlMillis)
  const runs: Array<Run> = []
  for (let run = 1; run <= options.rounds; run++) {
    const before = yield* NodeProbe.metric(leader, "session_renewals_total")
    const [leaderShare, followerShare] = yield* Effect.all(
      [NodeProbe.coreShare(leader, options.seconds), NodeProbe.coreShare(follower, options.seconds)],
      { concurrency: 2 }
    )
    const renewals = (yield* NodeProbe.metric(leader, "session_renewals_total")) - before
    const renewalsPerSecond = renewals / options.seconds
    yield* Console.error(
      `${run}/${options.rounds} ${renewalsPerSecond.toFixed(0)} renewals/s, leader ${(100 * leaderShare).toFixed(1)} %`
    )
    runs.push({ leaderShare, followerShare, renewalsPerSecond })
  }
  const ended = options.sessions - (yield* NodeProbe.metric(leader, "sessions"))
  if (ended > 0) yield* Console.error(`${ended} sessions expired: the client or the cluster fell behind`)
  return { ...options, idleLeaderShare, ended, runs } satisfies Results as Results
}, Effect.scoped)

/** Opens one connection with its share of the sessions, and starts renewing them. */
const joining = Effect.fnUntraced(function*(address: string, { connections, sessions, ttlMillis }: Options) {
  const client = yield* BatchClient.make(address)
  const opened = yield* Sessions.open(client, sessions / connections, ttlMillis)
  yield* Effect.forkScoped(renewing(client, opened, ttlMillis / 3))
})

/** The number of connections opened concurrently. */
const connecting = 16

/** Renews the sessions round-robin, each once per period. */
const renewing = Effect.fnUntraced(
  function*(client: BatchClient.BatchClient, sessions: ReadonlyArray<SessionId>, periodMillis: number) {
    yield* Effect.sleep(Math.random() * periodMillis / sessions.length)
    const since = performance.now()
    for (let turn = 0; true; turn++) {
      const session = sessions[turn % sessions.length]!
      yield* client.send((id) => [{ session, operations: [{ _tag: "RenewSession", id: id() }] }], ignoreOutcome)
      const next = since + (turn + 1) * periodMillis / sessions.length
      yield* Effect.sleep(Math.max(0, next - performance.now()))
    }
  }
)

/** Ignores a renewal's outcome. Rejected renewals show up in the leader's metrics and as expired sessions. */
const ignoreOutcome = (): void => {}
