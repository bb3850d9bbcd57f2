/**
 * `npm run bench [-- COMMAND]` runs benchmarks against real processes. Without a command, it measures throughput. `npm
 * run bench -- --help` lists the commands, and `npm run bench -- COMMAND --help` their flags.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect } from "effect"
import { Command } from "effect/cli"
import { all, report } from "./all/Command.ts"
import { cost } from "./cost/Command.ts"
import { encrypted } from "./encrypted/Command.ts"
import { failover } from "./failover/Command.ts"
import { gray, stability } from "./gray/Command.ts"
import { http } from "./http/Command.ts"
import { peers } from "./peers/Command.ts"
import { scale } from "./scale/Command.ts"
import { sweep } from "./sweep/Command.ts"
import { throughput } from "./throughput/Command.ts"

throughput.pipe(
  Command.withSubcommands([
    { group: "Compare", commands: [cost, encrypted, http, peers] },
    { group: "Analyze", commands: [scale, stability, sweep] },
    { group: "Inject faults", commands: [failover, gray] },
    { group: "Write docs/performance/report.md", commands: [all, report] }
  ]),
  Command.run({ version: "1" }),
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
