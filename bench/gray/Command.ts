/**
 * `npm run bench -- gray` measures what one slow node costs the clients of Holdfast and of etcd, and `npm run bench --
 * stability` checks that load alone does not move leadership. Both fail if Holdfast misses a target.
 */
import { Data, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { defaults, measure, type Options } from "./Gray.ts"
import * as Packages from "./Packages.ts"
import * as Stability from "./Stability.ts"
import { own } from "./Systems.ts"
import { adaptMillis, cellsOf, head, missesTarget } from "./Targets.ts"

const flags = {
  systems: Flags.selection("system", defaults.systems),
  packages: Flag.Boolean("packages").pipe(
    Flag.withDescription("Measure the package of each language instead of the systems, also behind load balancers"),
    Flag.withDefault(false)
  ),
  faults: Flags.selection("fault", defaults.faults),
  roles: Flags.selection("role", defaults.roles),
  seconds: Flags.seconds(defaults.seconds).pipe(
    Flag.filter((seconds) => seconds * 1_000 > adaptMillis, () => `more than ${adaptMillis / 1_000}`)
  ),
  json: Flags.json
}

const targets = "Targets: no lock is lost; at most 2 s without a grant; from 15 s on, at most twice the healthy " +
  "median latency; the status names the cause within 15 s."

const compareSystems = (options: Options) =>
  Effect.map(measure(options), (rows) => ({
    rows,
    text: `${Table.table([head, ...rows.map(cellsOf)])}\n\n${targets}`,
    isMissed: rows.some((row) => row.system === own && missesTarget(row))
  }))

const comparePackages = (options: Options) =>
  Effect.map(Packages.measure(options), (rows) => ({
    rows,
    text: `${Table.table([Packages.head, ...rows.map(Packages.cellsOf)])}\n\n${Packages.legend} ${Packages.targets}`,
    isMissed: rows.some(Packages.missesTarget)
  }))

class NoCases extends Data.TaggedError("NoCases")<{ readonly message: string }> {}

export const gray = Command.make("gray", flags, ({ json, packages, ...options }) =>
  Effect.gen(function*() {
    const { isMissed, rows, text } = packages ? yield* comparePackages(options) : yield* compareSystems(options)
    if (rows.length === 0) return yield* new NoCases({ message: "None of the selected cases can run on this machine." })
    yield* printResults(json, text, { rows })
    if (isMissed) process.exitCode = 1
  })).pipe(Command.withDescription("Slow down one node's disk, process or network, in Holdfast and in etcd"))

export const stability = Command.make(
  "stability",
  { seconds: Flags.seconds(600), json: Flags.json },
  ({ json, seconds }) =>
    Effect.gen(function*() {
      const rows = yield* Stability.measure(seconds)
      yield* printResults(json, Table.table([Stability.head, ...rows.map(Stability.cellsOf)]), { rows })
      if (rows.some(({ newTerms }) => newTerms > 0)) process.exitCode = 1
    })
).pipe(Command.withDescription("Check that full load on a healthy cluster does not move leadership"))
