/**
 * `npm run bench -- standing` measures a fleet of clients that stay connected and each hold or await one lock, in
 * Holdfast and in etcd. It fails if Holdfast misses a target. Requires Linux and two otherwise idle cores.
 */
import { Console, Effect, Record } from "effect"
import { Command, Flag } from "effect/cli"
import { releasesByName } from "../../test/support/Release.ts"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { isInstalled, versionOf } from "../peers/System.ts"
import { clients } from "./Clients.ts"
import { missedTargets, type Row, textOf } from "./Report.ts"
import { type Scenario, scenarios } from "./Scenarios.ts"
import { launcherOf } from "./Systems.ts"
import * as Trial from "./Trial.ts"

const release = (name: string, of: string) =>
  Flag.Literals(name, Object.keys(releasesByName)).pipe(
    Flag.withDescription(`The release of ${of} (default current)`),
    Flag.withDefault("current"),
    Flag.map((chosen) => releasesByName[chosen]!)
  )

const flags = {
  scenarioNames: Flags.selection("scenario", Record.keys(scenarios)),
  clientNames: Flags.selection("client", Record.keys(clients)),
  clients: Flags.count("size", 1_500, "Clients in the fleet"),
  rate: Flags.count("rate", 150, "Clients that start per second in a ramp"),
  drainSeconds: Flags.count("drain", 30, "Seconds for which a stopping node drains its clients, as in the chart"),
  release: release("release", "the nodes"),
  packageRelease: release("package-release", "Holdfast's client packages"),
  seconds: Flags.seconds(10),
  runs: Flags.runs(1),
  json: Flags.json
}

const canRun = ({ hasBalancer }: Scenario) =>
  isInstalled({ needs: hasBalancer ? ["taskset", "haproxy"] : ["taskset"], hint: "install util-linux and HAProxy" })

export const standing = Command.make("standing", flags, (options) =>
  Effect.gen(function*() {
    const scenarioNames = yield* Effect.filter(options.scenarioNames, (name) => canRun(scenarios[name]))
    const clientNames = yield* Effect.filter(options.clientNames, (name) => isInstalled(clients[name]))
    const programs = yield* Effect.forEach(clientNames, (name) => clients[name].build(options.packageRelease))
    const launcher = yield* launcherOf(options.release)
    const rows: Array<Row> = []
    for (const scenario of Array.from({ length: options.runs }, () => scenarioNames).flat()) {
      for (const [at, name] of clientNames.entries()) {
        const { system } = clients[name]
        const client = system === "etcd" ? `etcd ${yield* versionOf("etcd")}` : name
        yield* Console.error(`Running ${scenario} with ${client}`)
        const figures = yield* Trial.run({ ...options, launcher, system, program: programs[at]! }, scenarios[scenario])
        rows.push({ scenario, client, system, ...figures })
      }
    }
    yield* printResults(options.json, textOf(rows), { rows })
    if (rows.length === 0 || rows.some((row) => missedTargets(row).length > 0)) process.exitCode = 1
  }).pipe(Effect.scoped)).pipe(
    Command.withDescription("Connect thousands of clients that each hold or await a lock, to Holdfast and to etcd")
  )
