/**
 * `npm run chaos -- --minutes 10` runs many clients against a cluster of real processes that are killed, frozen,
 * replaced and, on Linux, given slow disks and partitioned. The history of the clients must be linearizable.
 */
import { assert, it } from "@effect/vitest"
import { Console, Effect } from "effect"
import { cause } from "../../scenarios/chaos/Chaos.ts"
import { externalClients } from "../../scenarios/chaos/ExternalClients.ts"
import { writeHistory } from "../../scenarios/chaos/load/Verdict.ts"
import { format } from "../../scenarios/chaos/Report.ts"
import { canRunPart } from "../../support/Prerequisite.ts"
import { releasesByName } from "../../support/Release.ts"
import * as Options from "../Options.ts"

const minutes = Options.number("minutes", 10, 0.01)
const nodes = Options.integer("nodes", 3, 3, 7)
const release = releasesByName[Options.oneOf("release", Object.keys(releasesByName))]!
const seed = Options.string("seed", String(Date.now() % 1_000_000))

it.live(
  `The history of all clients is linearizable under faults (--minutes ${minutes} --seed ${seed})`,
  () =>
    Effect.gen(function*() {
      const external = externalClients.filter(({ kind, needs }) => canRunPart(`the ${kind} workers`, ...needs))
      const run = yield* cause({ external, gauges: Options.isSet("gauges"), minutes, nodes, release, seed })
      if (Options.isSet("history")) yield* writeHistory(Options.string("history"), run.recorder.operations)
      yield* Console.log(format(run))
      assert.strictEqual(run.findings.length, 0, "the report lists the findings")
    }),
  (minutes + 30) * 60_000
)
