/**
 * `npm run bench -- previous` compares old clients on new nodes, new clients on old nodes, and both new, with both old.
 * It fails if one of them stays clearly worse in repeated runs, unless `Accepted.ts` lists the difference. Requires
 * Linux, HAProxy and the toolchains of the selected packages.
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
import {
  type Difference,
  differencesIn,
  dismissedIn,
  isAccepted,
  latestChanges,
  undecided,
  unusableBaselines
} from "./Verdict.ts"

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
    const first = yield* measure(builds, selected)
    const rows = [...first]
    while (undecided(rows, isIntended).length > 0) rows.push(...yield* measure(builds, undecided(rows, isIntended)))
    const differences = differencesIn(rows)
    const regressions = differences.filter((difference) => !isIntended(difference))
    const unusable = unusableBaselines(rows).map(describeUnusable)
    const lines = [
      ...dismissedIn(rows).map((difference) => `Not confirmed: ${describe(difference)}`),
      ...differences.map((difference) => `${isIntended(difference) ? "Accepted" : "WORSE"}: ${describe(difference)}`),
      ...unusable,
      `Regressions from ${baseline.version}: ${regressions.length}`
    ]
    yield* printResults(json, [tableOf(first), "", ...lines].join("\n"), { rows, regressions, unusable })
    if (regressions.length > 0 || unusable.length > 0) process.exitCode = 1
  }, Effect.scoped)
).pipe(Command.withDescription("Check that no mix of old and new clients and nodes is worse than the previous release"))
