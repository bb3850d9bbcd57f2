/**
 * `npm run bench -- peers` compares Holdfast with other systems commonly used for locking, all configured to sync to a
 * majority before they respond. A missing system is skipped, with instructions for installing it.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import * as Table from "../lib/Table.ts"
import { measure } from "./Peers.ts"
import { cellsOf, head } from "./Ratios.ts"

const flags = { workers: Flags.workers([1, 32, 256]), seconds: Flags.seconds(3), runs: Flags.runs(5), json: Flags.json }

export const peers = Command.make("peers", flags, ({ json, runs, seconds, workers }) =>
  Effect.gen(function*() {
    const rows = yield* measure({ workers, seconds, runs })
    yield* printResults(json, Table.table([head, ...rows.map((row) => cellsOf(row, rows))]), { seconds, rows })
  })).pipe(Command.withDescription("Compare with etcd, ZooKeeper and Redlock, interleaved on this machine"))
