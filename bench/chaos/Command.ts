/**
 * `npm run chaos -- --minutes 10`: runs many clients against a cluster of real processes that are killed, frozen,
 * replaced and, on Linux, given slow disks and partitioned. The history of the clients must be linearizable. The
 * command kills only processes that it started, and fails if there is any finding.
 */
import { Console, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { writeHistory } from "../load/Verdict.ts"
import { cause } from "./Chaos.ts"
import { externalClients } from "./ExternalClients.ts"
import { format } from "./Report.ts"

const flags = {
  minutes: Flag.Finite("minutes").pipe(
    Flag.filter((minutes) => minutes > 0, () => "a number above 0"),
    Flag.withDescription("Duration of the run (default 10)"),
    Flag.withDefault(10)
  ),
  seed: Flag.String("seed").pipe(Flag.withDescription("Seed for the random faults"), Flag.optional),
  nodes: Flag.Int("nodes").pipe(
    Flag.filter((nodes) => nodes >= 3 && nodes <= 7, () => "a number from 3 to 7"),
    Flag.withDescription("Number of nodes (default 3)"),
    Flag.withDefault(3)
  ),
  gauges: Flag.Boolean("gauges").pipe(
    Flag.withDescription("Also check memory and disk for growth; no node is killed in the last third"),
    Flag.withDefault(false)
  ),
  history: Flag.String("history").pipe(
    Flag.withDescription("Write the history to this file, even if the run is clean"),
    Flag.optional
  )
}

export const chaos = Command.make("chaos", flags, ({ history, seed, ...options }) =>
  Effect.gen(function*() {
    const chosen = Option.getOrElse(seed, () => String(Date.now() % 1_000_000))
    const libraries = externalClients.map((client) => ({ client, missing: client.missing() }))
    const external = libraries.filter(({ missing }) => missing.length === 0).map(({ client }) => client)
    const run = yield* cause({ ...options, external, seed: chosen })
    if (Option.isSome(history)) yield* writeHistory(history.value, run.recorder.operations)
    for (const { client: { kind }, missing } of libraries) {
      const status = missing.length === 0 ? "took part" : `WERE SKIPPED: they need ${missing.join(" and ")}`
      yield* Console.log(`The ${kind} workers ${status}`)
    }
    yield* Console.log(format(run))
    if (run.findings.length > 0) process.exitCode = 1
  })).pipe(
    Command.withDescription("Inject faults into a cluster under load, and check that the history is linearizable")
  )
