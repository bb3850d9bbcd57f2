/**
 * Runs the selected scenarios with the selected clients.
 */
import { Array, Console, Effect, Record } from "effect"
import type { Release } from "../../test/support/Release.ts"
import { isInstalled, versionOf } from "../peers/System.ts"
import { launcherOf } from "../standing/Systems.ts"
import { type ClientName, clients } from "./Clients.ts"
import { lineOf, type Row, samplesOf } from "./Report.ts"
import { scenarios } from "./Scenarios.ts"
import * as Systems from "./Systems.ts"
import * as Trial from "./Trial.ts"
import { missed } from "./Verdict.ts"

type ScenarioName = keyof typeof scenarios
export type Case = readonly [ScenarioName, ClientName]

interface Selection {
  readonly scenarioNames: ReadonlyArray<ScenarioName>
  readonly clientNames: ReadonlyArray<ClientName>
  readonly short: boolean
}

const shortForm: ReadonlyArray<Case> = [
  ["burst", "go"],
  ["burst", "previous-typescript"],
  ["pause", "go"],
  ["overload", "go"],
  ["killed-leader", "typescript"]
]

/** A selection filters the default cases. If it names both scenarios and clients, every combination runs. */
export const casesOf = ({ clientNames, scenarioNames, short }: Selection): ReadonlyArray<Case> => {
  const combinations = Array.cartesian(scenarioNames, clientNames)
  if (short) return Array.intersection(shortForm, combinations)
  return scenarioNames.length < Record.size(scenarios) && clientNames.length < Record.size(clients)
    ? combinations
    : combinations.filter(([scenario, client]) => scenarios[scenario].clientNames.includes(client))
}

interface Options extends Trial.Options {
  readonly release: Release
  readonly runs: number
}

/** Interleaves the runs. Returns null for a trial that cannot finish, so that it does not discard the other results. */
export const measure = Effect.fnUntraced(
  function*(selected: ReadonlyArray<Case>, options: Options) {
    if (!(yield* isInstalled({ needs: ["taskset", "go"], hint: "install util-linux and Go" }))) return []
    const cases = yield* Effect.filter(selected, ([, client]) => isInstalled(clients[client]))
    const builds = yield* Effect.all(Record.map(clients, ({ build }) => Effect.cached(build("current"))))
    const launcher = yield* launcherOf(options.release)
    const runCase = Effect.fnUntraced(function*([name, clientName]: Case) {
      const [scenario, isEtcd] = [scenarios[name], clientName === "etcd"]
      const client = isEtcd ? `etcd ${yield* versionOf("etcd")}` : clientName
      yield* Console.error(`${name}, ${client}`)
      const { port, version } = clients[clientName]
      const isSupported = scenario.call.pairs ? version !== undefined : !isEtcd || scenario.setup === "default"
      if (!isSupported) return yield* Effect.die(new Error(`this scenario does not support ${clientName}`))
      const programs = {
        service: yield* builds[clientName],
        port,
        bystanders: yield* builds[isEtcd ? "etcd" : "go"]
      }
      const { errors, figures } = yield* (isEtcd ? Systems.etcd : Systems.holdfast(launcher, scenario.setup)).pipe(
        Effect.flatMap((system) => Trial.run(system, programs, scenario, options)),
        Effect.scoped
      )
      const misses = isEtcd ? [] : missed(scenario.targets, figures, version === "released")
      const row: Row = { scenario: name, client, ...figures, missed: misses }
      const samples = Object.entries(errors).flatMap(([of, all]) => samplesOf(all).map((text) => `${of}: ${text}`))
      for (const line of [lineOf(row), ...samples]) yield* Console.error(`  ${line}`)
      return row
    })
    return yield* Effect.forEach(
      Array.replicate(cases, options.runs).flat(),
      (one) =>
        Effect.catchDefect(runCase(one), (defect) => Effect.as(Console.error(`  Aborted: ${String(defect)}`), null))
    )
  },
  Effect.scoped
)
