/**
 * `npm run bench -- failover` measures how long a three-node cluster is unavailable for writes when its leader is
 * killed, frozen or partitioned, or transfers leadership. It starts its own clusters, signals only its own processes,
 * and fails if a bound is exceeded. With `--regions`, the nodes are distant and their disks are slow.
 */
import { Console, Data, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { systemKeys } from "../gray/Systems.ts"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { measure } from "./Failover.ts"
import * as Handover from "./Handover.ts"
import * as Regions from "./Regions.ts"
import { format } from "./Report.ts"
import * as Topology from "./Topology.ts"

const times = (name: string, count: number, what: string) =>
  Flag.Int(name).pipe(
    Flag.filter((count) => count >= 0, () => "a non-negative integer"),
    Flag.withDescription(`${what} (default ${count} times; 0 skips it)`),
    Flag.withDefault(count)
  )

const toggle = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

const flags = {
  kills: times("kills", 100, "Kill the leader with SIGKILL"),
  freezes: times("freezes", 20, "Stop the leader with SIGSTOP"),
  cuts: times("cuts", 20, "Partition the leader; requires Linux, root and ip"),
  transfers: times("transfers", 20, "Transfer leadership"),
  regions: toggle("regions", "Measure distant nodes and slow disks instead, beside etcd; requires Linux and root"),
  cases: Flags.selection("case", Regions.cases).pipe(Flag.withDescription("With --regions, run only this case")),
  systems: Flags.selection("system", systemKeys).pipe(Flag.withDescription("With --regions, run only this system")),
  short: toggle("short", "With --regions, run fewer and shorter trials"),
  json: toggle("json", "Print all figures as JSON")
}

class CannotRun extends Data.TaggedError("CannotRun")<{ readonly message: string }> {}

const compareRegions = Effect.fnUntraced(function*(options: Regions.Options, json: boolean) {
  const obstacle = Topology.obstacle()
  if (obstacle !== null) return yield* new CannotRun({ message: `Cannot emulate regions: ${obstacle}` })
  const rows = yield* Regions.measure(options)
  if (rows.length === 0) return yield* new CannotRun({ message: "None of the selected cases can run on this machine." })
  yield* printResults(json, Table.table([Regions.head, ...rows.map(Regions.cellsOf)]), { rows })
  if (rows.some(Regions.missesTarget)) process.exitCode = 1
})

export const failover = Command.make(
  "failover",
  flags,
  ({ cases, json, short, regions, systems, ...counts }) =>
    Effect.gen(function*() {
      if (regions) return yield* compareRegions({ cases, short, systems }, json)
      const { handovers, results } = yield* measure(counts)
      const texts = [...results.map(format), ...handovers.map(Handover.format)]
      yield* Console.log(json ? JSON.stringify([...results, ...handovers], null, 2) : texts.join("\n\n\n"))
      if ([...results, ...handovers].some(({ isMet }) => !isMet)) process.exitCode = 1
    })
).pipe(Command.withDescription("Measure how long writes are unavailable after a leader failure"))
