/**
 * `npm run bench -- all` runs the benchmarks behind the generated sections of `docs/performance/report.md`, one after
 * another. It writes the figures to `figures.json`, and the plots and tables into `docs/`. It takes about 2 hours on
 * an idle machine. A part that fails is reported and keeps its previous figures.
 */
import { Cause, Console, Effect, type Scope } from "effect"
import { Command, Flag } from "effect/cli"
import { execFileSync } from "node:child_process"
import type { Distribution } from "../../test/support/Distribution.ts"
import type { NoAnswer } from "../../test/support/Http.ts"
import * as Failover from "../failover/Failover.ts"
import * as Gray from "../gray/Gray.ts"
import * as Packages from "../gray/Packages.ts"
import * as Flags from "../lib/Flags.ts"
import * as Machine from "../lib/Machine.ts"
import * as Footprint from "../peers/Footprint.ts"
import * as Peers from "../peers/Peers.ts"
import * as Page from "../report/Page.ts"
import * as Scale from "../scale/Scale.ts"
import * as Standing from "../standing/Standing.ts"
import * as Start from "../start/Start.ts"
import * as Figures from "./Figures.ts"

const flags = {
  part: Flag.Literals("part", Figures.parts).pipe(
    Flag.withDescription("Run only this part and keep the other figures; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  percent: Flags.percent("of the `scale` part"),
  runs: Flags.runs(3)
}

interface Options {
  readonly percent: number
  readonly runs: number
}

interface Measurement<P extends Figures.Part> {
  /** The command that measures this part alone. */
  readonly command: string
  /** The measured duration of each run. */
  readonly seconds: number
  readonly measure: (options: Options, seconds: number) => Effect.Effect<Figures.Results[P], NoAnswer, Scope.Scope>
}

const sizes = ["held", "renewals"] as const

const peerLoads = ["fleet", "contended", "single", "shared"] as const

const rates = ["rate-20", "rate-200", "rate-1000"] as const

const peerSeconds = 6

const faults: Failover.Counts = { kills: 20, freezes: 4, cuts: 4, transfers: 10 }

const faultNames = { kill: "Leader killed with SIGKILL", freeze: "Leader frozen", cut: "Leader partitioned" }

const outage = (event: string, runs: number, { max, p50 }: Distribution): Figures.Outage => ({ event, runs, p50, max })

/** The parts that ignore `--runs`. */
const fixedParts: ReadonlySet<Figures.Part> = new Set(["start", "footprint", "failover", "gray", "routes"])

const standingFleet = (
  clients: number,
  clientNames: Standing.Options["clientNames"],
  scenarioNames: Standing.Options["scenarioNames"]
) => ({
  command: `npm run bench -- standing --size ${clients} --client ${clientNames.join(" --client ")} ` +
    `--scenario ${scenarioNames.join(" --scenario ")}`,
  seconds: Standing.defaults.seconds,
  measure: ({ runs }: Options) => Standing.measure({ ...Standing.defaults, clients, clientNames, scenarioNames, runs })
})

const measurements: { readonly [P in Figures.Part]: Measurement<P> } = {
  standing: standingFleet(3_000, ["go", "etcd"], ["killed-leader"]),
  restarts: standingFleet(3_000, ["go"], ["frozen-leader", "rolling-restart"]),
  reconnects: standingFleet(1_000, ["go"], ["simultaneous", "balancer-restart"]),
  peers: {
    command: `npm run bench -- peers --standard --seconds ${peerSeconds} --load ${peerLoads.join(" --load ")}`,
    seconds: peerSeconds,
    measure: ({ runs }, seconds) =>
      Peers.measure({ loads: peerLoads, standard: true, roundTripMillis: 0, seconds, runs })
  },
  occasional: {
    command: `npm run bench -- peers --standard --system go --system etcd --seconds 15 --load ${
      rates.join(" --load ")
    }`,
    seconds: 15,
    measure: ({ runs }, seconds) =>
      Peers.measure({ systems: ["go", "etcd"], loads: rates, standard: true, roundTripMillis: 0, seconds, runs })
  },
  start: { command: "npm run bench -- start", seconds: 0, measure: () => Start.measure(Start.runsDefault) },
  footprint: {
    command: "npm run bench -- all --part footprint",
    seconds: Footprint.loadSeconds,
    measure: () => Footprint.measure
  },
  scale: {
    command: `npm run bench -- scale --seconds 2${sizes.map((part) => ` --part ${part}`).join("")}`,
    seconds: 2,
    measure: ({ percent, runs }, seconds) => Scale.measure({ parts: sizes, share: percent / 100, seconds, runs })
  },
  failover: {
    command: `npm run bench -- failover${
      Object.entries(faults).map(([name, count]) => ` --${name} ${count}`).join("")
    }`,
    seconds: 0,
    measure: () =>
      Effect.map(Effect.orDie(Failover.measure(faults)), ({ handovers, results }) => [
        ...results.map(({ fault, first, trials }) => outage(faultNames[fault], trials.length, first)),
        ...handovers.flatMap(({ pause, trials, usual }) => [
          outage("Leadership transfer (longest gap between the writes of three clients)", trials.length, pause),
          outage("No fault (the same gap)", trials.length, usual)
        ])
      ])
  },
  gray: {
    command: "npm run bench -- gray",
    seconds: Gray.defaults.seconds,
    measure: () => Gray.measure(Gray.defaults)
  },
  routes: {
    command: "npm run bench -- gray --packages --seconds 16",
    seconds: 16,
    measure: (_, seconds) => Packages.measure({ ...Gray.defaults, seconds })
  }
}

const take = Effect.fnUntraced(function*<P extends Figures.Part>(part: P, options: Options) {
  const { command, measure, seconds }: Measurement<P> = measurements[part]
  const { percent, runs } = options
  const before = Machine.load()
  const since = performance.now()
  yield* Console.error(`\n${part}: ${command}`)
  const results = yield* Effect.scoped(measure(options, seconds))
  yield* Console.error(`${part} took ${((performance.now() - since) / 1000).toFixed(0)} s`)
  const taken: Figures.Taken<Figures.Results[P]> = {
    command: `${command}${fixedParts.has(part) ? "" : ` --runs ${runs}`}${
      part !== "scale" || percent === 100 ? "" : ` --percent ${percent}`
    }`,
    machine: Machine.machine(),
    load: { before, after: Machine.load() },
    at: new Date().toISOString(),
    commit: execFileSync("git", ["rev-parse", "--short=10", "HEAD"], { encoding: "utf8" }).trim(),
    seconds,
    results
  }
  // Save after each part, so that a later failure does not lose it.
  Figures.write({ ...Figures.read(), [part]: taken })
  yield* Effect.sync(() => Page.write(Figures.read()))
  execFileSync(process.execPath, ["scripts/format/main.ts", "bench/all/figures.json"])
})

const failed = (part: Figures.Part, cause: Cause.Cause<unknown>) => {
  process.exitCode = 1
  return Console.error(`${part} failed: ${Cause.pretty(cause)}`)
}

export const all = Command.make("all", flags, ({ part, ...options }) =>
  Effect.forEach(
    part.length === 0 ? Figures.parts : part,
    (each) => Effect.catchCause(take(each, options), (cause) => failed(each, cause)),
    { discard: true }
  )).pipe(Command.withDescription("Measure and regenerate the tables and plots of the report"))

export const report = Command.make("report", {}, () => Effect.sync(() => Page.write(Figures.read()))).pipe(
  Command.withDescription("Regenerate the tables and plots from the stored figures")
)
