/**
 * `npm run bench -- previous` compares old clients on new nodes, new clients on old nodes, and both new, with both old.
 * It fails if one of them is clearly worse in two runs, unless `Accepted.ts` lists the difference. Requires Linux,
 * HAProxy and the toolchains of the selected packages.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import { readFileSync } from "node:fs"
import { languages } from "../../test/support/adapters/ReleasedPrograms.ts"
import { previous as baseline } from "../../test/support/Release.ts"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { accepted } from "./Accepted.ts"
import { build, measure, situationNames } from "./Previous.ts"
import { describe, describeUnusable, tableOf } from "./Report.ts"
import { confirmed, type Difference, differencesIn, isAccepted, latestChanges, unusableBaselines } from "./Verdict.ts"

const flags = {
  selected: Flags.selection("situation", situationNames),
  clients: Flags.selection("client", languages),
  json: Flags.json
}

export const previous = Command.make(
  "previous",
  flags,
  Effect.fnUntraced(function*({ clients, json, selected }) {
    const changes = latestChanges(readFileSync(new URL("../../CHANGELOG.md", import.meta.url), "utf8"))
    const isIntended = (difference: Difference) => isAccepted(difference, accepted, changes)
    const builds = yield* build({ old: baseline, new: "current" }, clients)
    const rows = yield* measure(builds, selected)
    const differences = differencesIn(rows)
    const suspected = differences.filter((difference) => !isIntended(difference))
    const repeated = yield* measure(builds, suspected.map(({ row }) => row.situation))
    const regressions = confirmed(suspected, differencesIn(repeated))
    const verdictOf = (difference: Difference) =>
      isIntended(difference) ? "Accepted" : regressions.includes(difference) ? "WORSE" : "Not in a second run"
    const lines = differences.map((difference) => `${verdictOf(difference)}: ${describe(difference)}`)
    const unusable = unusableBaselines([...rows, ...repeated]).map(describeUnusable)
    const summary = [...unusable, `Regressions from ${baseline.version}: ${regressions.length}`]
    yield* printResults(json, [tableOf(rows), "", ...lines, ...summary].join("\n"), { rows, regressions, unusable })
    if (regressions.length > 0 || unusable.length > 0) process.exitCode = 1
  }, Effect.scoped)
).pipe(Command.withDescription("Check that no mix of old and new clients and nodes is worse than the previous release"))
