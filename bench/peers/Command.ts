/**
 * `npm run bench -- peers` compares Holdfast with other systems commonly used for locking, all configured to sync to a
 * majority before they respond. A missing system is skipped, with instructions for installing it. It fails if
 * one worker is slower than with etcd.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { loadKeys, measure, systemKeys, versionsOf } from "./Peers.ts"
import { cellsOf, head, misses } from "./Ratios.ts"

const flags = {
  load: Flag.Literals("load", loadKeys).pipe(
    Flag.withDescription("Run only this load; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  system: Flag.Literals("system", systemKeys).pipe(
    Flag.withDescription("Run only this Holdfast client or other system; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  standard: Flag.Boolean("standard").pipe(
    Flag.withDescription("Measure only the standard lock of each system, and not its cheaper variant"),
    Flag.withDefault(false)
  ),
  roundTripMillis: Flag.Int("round-trip").pipe(
    Flag.filter((millis) => millis >= 0 && millis <= 50, () => "milliseconds from 0 to 50"),
    Flag.withDescription("Add this many milliseconds to every round trip, with a relay (Linux only; default 0)"),
    Flag.withDefault(0)
  ),
  release: Flags.release("release", "Holdfast's nodes without TLS"),
  seconds: Flags.seconds(3),
  runs: Flags.runs(5),
  json: Flags.json
}

export const peers = Command.make(
  "peers",
  flags,
  ({ json, load, release, roundTripMillis, runs, seconds, standard, system }) =>
    Effect.gen(function*() {
      const loads = load.length === 0 ? loadKeys : load
      const systems = system.length === 0 ? systemKeys : system
      const rows = yield* measure({ systems, standard, loads, release, roundTripMillis, seconds, runs })
      const text = [
        Table.table([head, ...rows.map((row) => cellsOf(row, rows))]),
        versionsOf(rows),
        ...misses(rows).map((miss) => `Missed: ${miss}`)
      ].join("\n\n")
      yield* printResults(json, text, { seconds, rows })
      if (misses(rows).length > 0) process.exitCode = 1
    })
).pipe(Command.withDescription("Compare with etcd, ZooKeeper and Redlock, interleaved on this machine"))
