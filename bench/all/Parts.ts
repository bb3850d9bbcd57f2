/**
 * How each part of the performance page is measured. A part runs only the cases that the page shows, and checks the
 * targets of its benchmark.
 */
import { Array, Effect, type Scope } from "effect"
import type { Distribution } from "../../test/support/Distribution.ts"
import type { NoAnswer } from "../../test/support/Http.ts"
import * as Backlog from "../backlog/Backlog.ts"
import * as BacklogReport from "../backlog/Report.ts"
import * as Failover from "../failover/Failover.ts"
import { interfaceNames } from "../features/Interfaces.ts"
import * as Features from "../features/Trials.ts"
import * as Gray from "../gray/Gray.ts"
import * as Packages from "../gray/Packages.ts"
import { own } from "../gray/Systems.ts"
import * as GrayTargets from "../gray/Targets.ts"
import * as Ordinary from "../ordinary/Ordinary.ts"
import * as OrdinaryTargets from "../ordinary/Targets.ts"
import * as Footprint from "../peers/Footprint.ts"
import * as Peers from "../peers/Peers.ts"
import * as Ratios from "../peers/Ratios.ts"
import * as Scale from "../scale/Scale.ts"
import * as Sites from "../sites/Sites.ts"
import * as SitesTargets from "../sites/Targets.ts"
import * as StandingReport from "../standing/Report.ts"
import * as Standing from "../standing/Standing.ts"
import * as Start from "../start/Start.ts"
import * as StartTargets from "../start/Targets.ts"
import type { Outage, Part, Results } from "./Figures.ts"

interface Outcome<R> {
  readonly results: R
  /** Describes each missed target. */
  readonly misses: ReadonlyArray<string>
}

export interface Measurement<R> {
  /** Whether the part is repeated `--runs` times. */
  readonly repeats?: true
  /** Adds new runs to stored ones, for `--add`. */
  readonly combine?: (stored: R, added: R) => R
  /** The duration of the load or the fault, if the page states it. */
  readonly seconds?: number
  readonly measure: (runs: number) => Effect.Effect<Outcome<R>, NoAnswer, Scope.Scope>
}

const checked = <R, E, S>(measure: Effect.Effect<R, E, S>, missesOf: (results: R) => ReadonlyArray<string>) =>
  Effect.map(measure, (results): Outcome<R> => ({ results, misses: missesOf(results) }))

const noTargets = (): ReadonlyArray<string> => []

const standingFleet = (
  clients: number,
  clientNames: Standing.Options["clientNames"],
  scenarioNames: Standing.Options["scenarioNames"],
  rate: number = Standing.defaults.rate
): Measurement<Results["standing"]> => ({
  repeats: true,
  combine: Array.appendAll,
  measure: (runs) =>
    checked(
      Standing.measure({ ...Standing.defaults, clients, clientNames, scenarioNames, rate, runs }),
      StandingReport.misses
    )
})

const backlogCases: ReadonlyArray<Backlog.Case> = [
  ["burst", "go"],
  ["large-burst", "go"],
  ["contended", "go"],
  ["killed-leader", "go"],
  ["killed-program", "go"],
  ["pause", "go"],
  ["overload", "go"],
  ["overload", "etcd"]
]

const backlog = (runs: number) =>
  Effect.map(
    Backlog.measure(backlogCases, { capacity: undefined, percent: 100, trace: false, release: "current", runs }),
    (trials): Outcome<Results["backlog"]> => {
      const results = trials.filter((row) => row !== null)
      const absent = runs * backlogCases.length - results.length
      return {
        results,
        misses: [...BacklogReport.misses(results), ...absent > 0 ? [`${absent} trials did not finish`] : []]
      }
    }
  )

const faultNames = { kill: "Leader killed with SIGKILL", freeze: "Leader frozen", cut: "Leader partitioned" }

const outage = (event: string, runs: number, { max, p50 }: Distribution): Outage => ({ event, runs, p50, max })

const failover = Effect.map(
  Effect.orDie(Failover.measure({ kills: 20, freezes: 4, cuts: 4, transfers: 10 })),
  ({ handovers, results }): Outcome<Results["failover"]> => ({
    results: [
      ...results.map(({ fault, first, trials }) => outage(faultNames[fault], trials.length, first)),
      ...handovers.flatMap(({ pause, trials, usual }) => [
        outage("Leadership transfer (longest gap between the writes of three clients)", trials.length, pause),
        outage("No fault (the same gap)", trials.length, usual)
      ])
    ],
    misses: [
      ...results.filter(({ isMet }) => !isMet)
        .map(({ bound, fault }) => `${faultNames[fault]}: ${bound.of} above ${bound.millis} ms`),
      ...handovers.every(({ isMet }) => isMet) ? [] : ["leadership transfer"]
    ]
  })
)

const peerLoads = ["fleet", "contended", "single", "shared"] as const

const featureCases: Features.Options = {
  features: ["lock", "contended", "election", "once", "skip", "partitions", "get"],
  interfaces: interfaceNames,
  inputs: ["small", "large"],
  workers: 16,
  millis: 700,
  seed: 1,
  release: "current"
}

/** Twice the TTL of the holders. */
const routeSeconds = 10

export const measurements: { readonly [P in Part]: Measurement<Results[P]> } = {
  ordinary: {
    repeats: true,
    measure: (runs) => checked(Ordinary.measure({ runs, percent: 100 }), OrdinaryTargets.misses)
  },
  sites: { repeats: true, measure: (runs) => checked(Sites.measure({ ...Sites.defaults, runs }), SitesTargets.misses) },
  start: { measure: () => checked(Start.measure(Start.runsDefault), StartTargets.misses) },
  peers: {
    repeats: true,
    measure: (runs) =>
      checked(Peers.measure({ loads: peerLoads, standard: true, roundTripMillis: 0, seconds: 3, runs }), Ratios.misses)
  },
  features: { measure: () => checked(Effect.orDie(Features.measure(featureCases)), noTargets) },
  standing: standingFleet(3_000, ["go", "etcd"], ["killed-leader"]),
  // On a slow core, the handshakes of a faster ramp would overload the nodes before the fault.
  active: standingFleet(3_000, ["go"], ["active-killed-leader", "active-frozen-leader"], 50),
  restarts: standingFleet(3_000, ["go"], ["rolling-restart"]),
  reconnects: standingFleet(1_000, ["go"], ["balancer-restart"]),
  backlog: { repeats: true, combine: Array.appendAll, measure: backlog },
  failover: { measure: () => failover },
  gray: {
    measure: () =>
      checked(
        Gray.measure({ ...Gray.defaults, roles: ["leader"] }),
        (rows) =>
          rows.filter((row) => row.system === own && GrayTargets.missesTarget(row))
            .map((row) => GrayTargets.cellsOf(row).join(" | "))
      )
  },
  routes: {
    seconds: routeSeconds,
    measure: () =>
      checked(
        Packages.measure({ ...Gray.defaults, seconds: routeSeconds }),
        (rows) => rows.filter(Packages.missesTarget).map((row) => Packages.cellsOf(row).join(" | "))
      )
  },
  footprint: { seconds: Footprint.loadSeconds, measure: () => checked(Footprint.measure, noTargets) },
  scale: {
    measure: () =>
      checked(Scale.measure({ parts: ["held", "renewals", "scrub"], share: 1, seconds: 2, runs: 3 }), noTargets)
  }
}
