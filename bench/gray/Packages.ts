/**
 * Runs the client package of each language under each fault: with all addresses, and behind one address. All languages
 * and routes share the cluster of a case.
 */
import { Console, Effect, Fiber, type Scope } from "effect"
import * as Adapter from "../../test/support/adapters/Adapter.ts"
import { goAdapter, javaAdapter, pythonAdapter, typescriptAdapter } from "../../test/support/adapters/Programs.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import { nowMillis } from "../../test/support/Now.ts"
import * as HAProxy from "../../test/support/servers/HAProxy.ts"
import * as Nginx from "../../test/support/servers/Nginx.ts"
import { type Fault, faults } from "./Faults.ts"
import { available, type Options, recoveryMillis, type Role } from "./Gray.ts"

const programs: Record<string, Effect.Effect<Adapter.Program, never, Scope.Scope>> = {
  TypeScript: Effect.succeed(typescriptAdapter),
  Python: pythonAdapter("threads"),
  Go: goAdapter(null),
  Java: javaAdapter
}

/** The result of one language on one route. */
interface Result {
  readonly language: string
  readonly route: string
  readonly lost: number
  /** The longest time between two grants of the contended lock. */
  readonly pauseMillis: number
}

export interface Row {
  readonly fault: string
  readonly role: Role
  readonly results: ReadonlyArray<Result>
}

const ttlMs = 5_000
const pauseMillisMax = 3_000
const holdMillis = 200

/** Consecutive connections through a load balancer reach different nodes, so every node serves one of these clients. */
const clientCount = 3

/** The load balancers have no health checks. */
const routesTo = Effect.fnUntraced(function*(upstreams: ReadonlyArray<string>) {
  return Object.entries({
    "all addresses": upstreams,
    HAProxy: [yield* HAProxy.start({ upstreams, mode: "tcp" })],
    nginx: [yield* Nginx.start({ upstreams, upgrades: true })]
  })
})

/** Opens clients that each hold a lock, and returns the holders. Each client starts at a different address. */
const openHolders = (adapter: Adapter.Adapter, addresses: ReadonlyArray<string>, prefix: string) =>
  Effect.forEach(
    Array.from({ length: clientCount }),
    Effect.fnUntraced(function*(_, number) {
      const client = yield* adapter.open(
        addresses.map((_, at) => `http://${addresses[(number + at) % addresses.length]}`)
      )
      const run = yield* Effect.acquireRelease(client.run({ name: `${prefix}/${number}`, ttlMs }), ({ abort }) => abort)
      yield* run.events.next("granted")
      return { client, run }
    })
  )

/**
 * Starts idle holders, which can detect a fault only by renewing, and holders that also contend for a common lock.
 * Returns a function that stops the load and evaluates a period.
 */
const startLoad = Effect.fnUntraced(
  function*(adapter: Adapter.Adapter, addresses: ReadonlyArray<string>, name: string) {
    const idle = yield* openHolders(adapter, addresses, `${name}/idle`)
    const busy = yield* openHolders(adapter, addresses, `${name}/busy`)
    const grantTimes: Array<number> = []
    let lost = 0
    let isRunning = true
    const recordLoss = Effect.fnUntraced(function*({ events }: Adapter.Run) {
      lost += 1
      yield* Console.error(`${name}: ${(yield* events.next("lost")).message}`)
    })
    const cycle = Effect.fnUntraced(function*(client: Adapter.Client) {
      const run = yield* client.run({ name, ttlMs })
      yield* run.events.next("granted").pipe(Effect.tapDefect(() => Console.error(`${name} was not granted`)))
      grantTimes.push(nowMillis())
      yield* Effect.sleep(holdMillis)
      if ((yield* run.finish) === "lock-lost") yield* recordLoss(run)
    })
    const contenders = yield* Effect.forEach(busy, ({ client }) =>
      Effect.forkScoped(Effect.repeat(cycle(client), {
        while: () => isRunning
      })))
    return Effect.fnUntraced(function*(from: number, to: number) {
      isRunning = false
      yield* Fiber.joinAll(contenders)
      for (const { run } of [...idle, ...busy]) if (!(yield* run.isHeld)) yield* recordLoss(run)
      const times = [from, ...grantTimes.filter((at) => at > from && at < to), to]
      return { lost, pauseMillis: Math.max(...times.slice(1).map((at, before) => at - times[before]!)) }
    })
  }
)

type Adapters = ReadonlyArray<readonly [language: string, Adapter.Adapter]>

const runCase = Effect.fnUntraced(function*(adapters: Adapters, fault: Fault, role: Role, faultMillis: number) {
  const { inject, sites } = yield* fault.prepare
  const nodes = yield* Cluster.make(sites)
  yield* Cluster.caughtUp(nodes)
  const routes = yield* routesTo(nodes.map(({ host, httpPort }) => `${host}:${httpPort}`))
  const loads = yield* Effect.forEach(
    routes,
    ([route, addresses]) =>
      Effect.forEach(
        adapters,
        ([language, adapter]) =>
          Effect.map(startLoad(adapter, addresses, `${language}/${route}`), (stop) => ({ language, route, stop }))
      ),
    { concurrency: "unbounded" }
  )
  yield* Effect.sleep(ttlMs / 2)
  const { followers, leader } = yield* Cluster.settled(nodes)
  const faulty = role === "leader" ? leader : followers[0]!
  const from = nowMillis()
  yield* Effect.scoped(Effect.andThen(inject(nodes.indexOf(faulty), faulty.process().pid), Effect.sleep(faultMillis)))
  yield* Effect.sleep(recoveryMillis)
  const to = nowMillis()
  const results = yield* Effect.forEach(
    loads.flat(),
    ({ stop, ...load }) => Effect.map(stop(from, to), (figures) => ({ ...load, ...figures })),
    { concurrency: "unbounded" }
  )
  const row: Row = { fault: fault.name, role, results }
  return row
}, Effect.scoped)

export const measure = Effect.fnUntraced(function*(options: Omit<Options, "systems">) {
  const adapters = yield* Effect.forEach(
    Object.entries(programs),
    ([language, program]) =>
      Effect.map(Effect.flatMap(program, (built) => Adapter.start(built)), (adapter) => [language, adapter] as const)
  )
  const rows: Array<Row> = []
  for (const key of yield* available(options.faults, faults)) {
    for (const role of options.roles) {
      const row = yield* runCase(adapters, faults[key], role, options.seconds * 1_000)
      yield* Console.error(cellsOf(row).join(" | "))
      rows.push(row)
    }
  }
  return rows
}, Effect.scoped)

const isMiss = ({ lost, pauseMillis }: Result): boolean => lost > 0 || pauseMillis > pauseMillisMax

export const missesTarget = ({ results }: Row): boolean => results.some(isMiss)

export const head = ["fault", "node", ...Object.keys(programs)]

export const legend = "Each cell has the lost locks, and the longest pause of a contended lock in seconds: with all " +
  "addresses / behind HAProxy / behind nginx."

export const targets = `Targets: no lost lock, and at most ${pauseMillisMax / 1_000} s.`

export const cellsOf = ({ fault, results, role }: Row): ReadonlyArray<string> => [
  fault,
  role,
  ...[...Map.groupBy(results, ({ language }) => language).values()].map((own) => {
    const pauses = own.map(({ pauseMillis }) => (pauseMillis / 1_000).toFixed(1)).join(" / ")
    return `${own.reduce((sum, { lost }) => sum + lost, 0)}; ${pauses} ${own.some(isMiss) ? "✗" : "✓"}`
  })
]
