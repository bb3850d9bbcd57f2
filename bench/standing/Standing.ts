/**
 * Runs the selected scenarios with the selected clients, interleaved in each round.
 */
import { Console, Effect } from "effect"
import type { Release } from "../../test/support/Release.ts"
import { isInstalled, versionOf } from "../peers/System.ts"
import { clients } from "./Clients.ts"
import type { Row } from "./Report.ts"
import { type Scenario, scenarios } from "./Scenarios.ts"
import { launcherOf } from "./Systems.ts"
import * as Trial from "./Trial.ts"

export interface Options extends Pick<Trial.Options, "clients" | "drainSeconds" | "rate" | "seconds"> {
  readonly scenarioNames: ReadonlyArray<keyof typeof scenarios>
  readonly clientNames: ReadonlyArray<keyof typeof clients>
  readonly release: Release
  readonly packageRelease: Release
  readonly runs: number
}

export const defaults = {
  clients: 1_500,
  rate: 150,
  drainSeconds: 30,
  seconds: 10,
  release: "current",
  packageRelease: "current"
} as const

const canRun = ({ hasBalancer }: Scenario) =>
  isInstalled({ needs: hasBalancer ? ["taskset", "haproxy"] : ["taskset"], hint: "install util-linux and HAProxy" })

export const measure = Effect.fnUntraced(function*(options: Options) {
  const scenarioNames = yield* Effect.filter(options.scenarioNames, (name) => canRun(scenarios[name]))
  const clientNames = yield* Effect.filter(options.clientNames, (name) => isInstalled(clients[name]))
  const programs = yield* Effect.forEach(clientNames, (name) => clients[name].build(options.packageRelease))
  const launcher = yield* launcherOf(options.release)
  const rows: Array<Row> = []
  for (const scenario of Array.from({ length: options.runs }, () => scenarioNames).flat()) {
    for (const [at, name] of clientNames.entries()) {
      // The minimal client never releases a lock.
      if (name === "minimal" && "callSeconds" in scenarios[scenario]) continue
      const { system } = clients[name]
      const client = system === "etcd" ? `etcd ${yield* versionOf("etcd")}` : name
      const figures = yield* Trial.run({ ...options, launcher, system, program: programs[at]! }, scenarios[scenario])
      yield* Console.error(`${scenario}, ${client}: ${figures.establishedLost + figures.lost} locks lost`)
      rows.push({ scenario, client, system, ...figures })
    }
  }
  return rows
}, Effect.scoped)
