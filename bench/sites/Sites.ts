/**
 * Times the acquire of a free lock after a pause, with two near nodes, a distant node, and clients at a third near
 * site. The clients have default settings and all addresses. The times include a pipe to the client's process.
 */
import { Array, Effect, Schedule } from "effect"
import * as Adapter from "../../test/support/adapters/Adapter.ts"
import { buildAdapters, type Language, languages } from "../../test/support/adapters/ReleasedPrograms.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { nowMillis } from "../../test/support/Now.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import * as Topology from "../failover/Topology.ts"
import { launcherOf } from "../standing/Systems.ts"
import { pauseSeconds, type Row, uplinkMillis } from "./Targets.ts"

export interface Options {
  readonly languages: ReadonlyArray<Language>
  /** Scales the pauses beyond the shortest. */
  readonly percent: number
  /** How often each client repeats the pauses. With one run, two outliers decide a p90. */
  readonly runs: number
}

export const defaults: Options = { languages, percent: 100, runs: 3 }

const names: Readonly<Record<Language, string>> = { typescript: "TypeScript", python: "Python", go: "Go", java: "Java" }

const clientsPerRow = 10

/** The pauses before the acquires that are not measured, in which a client connects and moves to the leader. */
const warmUpSeconds = [0, 2, 2]

/**
 * The clients start within this time, which keeps the load low. It is a prime multiple of the shortest pause, so no two
 * clients are due at once.
 */
const staggerMillis = 11 * 2_000

/** Leader placement would do the same, but only later. */
const withNearLeader = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const isNear = ({ leader }: Cluster.Roles) => leader !== nodes.at(-1)
  const attempt = Effect.tap(
    Cluster.caughtUp(nodes),
    (roles) => isNear(roles) ? Effect.void : Effect.ignore(roles.leader.request("POST", "/cluster/leader/transfer", {}))
  )
  return yield* Effect.repeat(attempt, { until: isNear, schedule: Schedule.spaced("1 second") }).pipe(
    Effect.andThen(Cluster.settled(nodes)),
    Effect.timeout("1 minute"),
    Effect.orDie
  )
})

const timeAcquire = Effect.fnUntraced(function*(client: Adapter.Client, name: string) {
  const startedAt = nowMillis()
  const run = yield* client.run({ name, ttlMs: 15_000, waitMs: 30_000 })
  const outcome = yield* run.events.next("granted", "done")
  const millis = nowMillis() - startedAt
  const error = outcome.event === "done" ? outcome.error : yield* run.finish
  return error === null ? millis : yield* Effect.die(new Error(`${name}: ${error}`))
})

/** Keeps to a fixed schedule, so that clients with different offsets do not compete for the cores. */
const timeSeries = (client: Adapter.Client, prefix: string, startAt: number, pauses: ReadonlyArray<number>) =>
  Effect.forEach(
    Array.scan(pauses, startAt, (at, seconds) => at + 1_000 * seconds).slice(1),
    (at, number) => Effect.suspend(() => Effect.delay(timeAcquire(client, `${prefix}/${number}`), at - nowMillis()))
  )

export const measure = Effect.fnUntraced(function*({ languages: selected, percent, runs }: Options) {
  const obstacle = Topology.obstacle()
  if (obstacle !== null) return yield* Effect.die(new Error(`cannot emulate sites: ${obstacle}`))
  const [programs, launcher] = [yield* buildAdapters("current", selected), yield* launcherOf("current")]
  const { distant, near } = uplinkMillis
  const { cables } = yield* Topology.make({ uplinkMillis: [near, near, distant, near], syncMillis: 0, lossPercent: 0 })
  const nodes = yield* Cluster.make(cables.slice(0, 3).map(({ site }) => ({ ...site, launcher })))
  const { term } = yield* withNearLeader(nodes)
  const urls = nodes.map(({ host, httpPort }) => `http://${host}:${httpPort}`)
  const rows: Array<{ readonly name: string; readonly open: ReturnType<Adapter.Adapter["open"]> }> = []
  for (const { language, program } of programs) {
    const [command, ...args] = [...cables[3]!.site.within, program.command, ...program.args]
    const { open } = yield* Adapter.start({ ...program, command: command!, args })
    // The first call of a process loads its code.
    yield* Effect.scoped(Effect.flatMap(open(urls), (client) => timeAcquire(client, `bench/${language}`)))
    rows.push({ name: names[language], open: open(urls) })
    if (language === "typescript") rows.push({ name: "TypeScript over RPC", open: open(Cluster.addressesOf(nodes)) })
  }
  const clients = yield* Effect.forEach(rows, ({ open }) => Effect.replicateEffect(open, clientsPerRow))
  const scaled = pauseSeconds.map((seconds) => Math.max(2, seconds * percent / 100))
  const pauses = [...warmUpSeconds, ...Array.replicate(scaled, runs).flat()]
  const [startAt, turnMillis] = [nowMillis(), staggerMillis / (rows.length * clientsPerRow)]
  const seriesOf = (row: number) => (client: Adapter.Client, copy: number) =>
    timeSeries(client, `bench/${row}/${copy}`, startAt + turnMillis * (copy * rows.length + row), pauses)
  const concurrently = { concurrency: "unbounded" } as const
  const series = yield* Effect.forEach(
    clients,
    (copies, row) => Effect.forEach(copies, seriesOf(row), concurrently),
    concurrently
  )
  if ((yield* Cluster.settled(nodes)).term !== term) return yield* Effect.die(new Error("the leader has changed"))
  return rows.map(({ name }, row): Row => {
    const rounds = series[row]!.flatMap((millis) => Array.chunksOf(millis.slice(warmUpSeconds.length), scaled.length))
    return { client: name, millis: pauseSeconds.map((_, at) => rounds.map((millis) => millis[at]!)) }
  })
}, Effect.scoped)
