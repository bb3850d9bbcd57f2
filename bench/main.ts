/**
 * `npm run bench -- COMMAND` runs a benchmark against real processes. `npm run bench -- --help` lists the commands, and
 * `npm run bench -- COMMAND --help` their flags.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect } from "effect"
import { Command } from "effect/cli"
import { all, report } from "./all/Command.ts"
import { backlog } from "./backlog/Command.ts"
import { cost } from "./cost/Command.ts"
import { failover } from "./failover/Command.ts"
import { features } from "./features/Command.ts"
import { gray, stability } from "./gray/Command.ts"
import { ordinary } from "./ordinary/Command.ts"
import { peers } from "./peers/Command.ts"
import { previous } from "./previous/Command.ts"
import { scale } from "./scale/Command.ts"
import { sites } from "./sites/Command.ts"
import { standing } from "./standing/Command.ts"
import { start } from "./start/Command.ts"

const benchmarks = Command.make("bench").pipe(
  Command.withSubcommands([
    { group: "Compare", commands: [cost, ordinary, peers, previous, sites, standing, start] },
    { group: "Analyze", commands: [features, scale, stability] },
    { group: "Inject faults", commands: [backlog, failover, gray] },
    { group: "Write docs/performance.md", commands: [all, report] }
  ]),
  Command.run({ version: "1" }),
  Effect.provide(NodeServices.layer)
)

NodeRuntime.runMain(benchmarks)
