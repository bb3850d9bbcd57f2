/**
 * Runs each fault on each system. Every case has a new cluster, so that no backoff or leader placement carries over.
 */
import { Console, Effect, Schema } from "effect"
import { nowMillis } from "../../test/support/Now.ts"
import { lineServer } from "../peers/System.ts"
import { type Fault, type FaultKey, faultKeys, faults } from "./Faults.ts"
import { type Load, Report, settings } from "./Load.ts"
import { type System, type SystemKey, systemKeys, systems } from "./Systems.ts"
import { cellsOf, figuresOf, type Row } from "./Targets.ts"

const roles = ["leader", "follower"] as const
export type Role = typeof roles[number]

export interface Options {
  readonly systems: ReadonlyArray<SystemKey>
  readonly faults: ReadonlyArray<FaultKey>
  readonly roles: ReadonlyArray<Role>
  /** The duration of each fault. */
  readonly seconds: number
}

export const defaults: Options = { systems: systemKeys, faults: faultKeys, roles, seconds: 20 }

/** Locks that are lost this soon after the fault ends count too: a node that recovers may expire sessions. */
export const recoveryMillis = 2_000

const pollMillis = 250

const runCase = Effect.fnUntraced(function*(system: System, fault: Fault, role: Role, faultMillis: number) {
  const { cause } = fault
  const { inject, sites } = yield* fault.prepare
  const { addresses, isDiagnosed, leader, pids } = yield* system.start(sites)
  const [program, ...args] = system.generator
  const load: Load = { ...settings, addresses }
  const ask = yield* lineServer(program, [...args, JSON.stringify(load)])
  const faulty = ((yield* leader) + (role === "leader" ? 0 : 1)) % sites.length
  let diagnosedMillis: number | null = null
  yield* Effect.scoped(Effect.gen(function*() {
    yield* ask("fault")
    const since = nowMillis()
    yield* inject(faulty, pids[faulty]!)
    yield* Effect.forkScoped(Effect.gen(function*() {
      if (isDiagnosed === null || cause === null) return
      while (!(yield* isDiagnosed(faulty, cause))) yield* Effect.sleep(pollMillis)
      diagnosedMillis = nowMillis() - since
    }))
    yield* Effect.sleep(faultMillis)
  }))
  yield* Effect.sleep(recoveryMillis)
  const report = yield* Effect.orDie(Schema.decodeEffect(Schema.fromJsonString(Report))(yield* ask("report")))
  const row: Row = { fault: fault.name, role, system: system.name, ...figuresOf(report, faultMillis) }
  return isDiagnosed === null ? row : { ...row, diagnosedMillis }
}, Effect.scoped)

/** Reports and omits the keys that this machine cannot run. */
export const available = <K extends string>(keys: ReadonlyArray<K>, all: Record<K, Pick<Fault, "obstacle">>) =>
  Effect.filter(keys, (key) => {
    const obstacle = all[key].obstacle()
    return obstacle === null ? Effect.succeed(true) : Effect.as(Console.error(`SKIPPED ${key}: ${obstacle}`), false)
  })

export const measure = Effect.fnUntraced(function*(options: Options) {
  const installed = yield* Effect.forEach(yield* available(options.systems, systems), (key) => systems[key].make)
  const rows: Array<Row> = []
  for (const key of yield* available(options.faults.filter((one) => faults[one].cause !== null), faults)) {
    for (const role of options.roles) {
      for (const system of installed) {
        const row = yield* runCase(system, faults[key], role, options.seconds * 1_000)
        yield* Console.error(cellsOf(row).join(" | "))
        rows.push(row)
      }
    }
  }
  return rows
}, Effect.scoped)
