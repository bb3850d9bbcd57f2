/**
 * The demonstration run of `holdfast simulate`: a cluster runs for some simulated hours under a series of faults.
 * Events are printed as a timeline, and every invariant is checked after every step.
 */
import { unpacedMax } from "../node/requests/RenewalPace.ts"
import { defaultSettings } from "../raft/RaftState.ts"
import { simulate } from "./core/Simulation.ts"
import { type Fault, type FaultKind, pickAt } from "./FaultSchedule.ts"
import { Rng } from "./Rng.ts"
import { clockSpreadMax, production, type Scenario } from "./Scenario.ts"
import { type Paint, Timeline } from "./TimelinePrinter.ts"
import { Violation } from "./Violation.ts"

export interface ShowOptions {
  readonly seed: number
  readonly nodes: number
  readonly hours: number
}

export interface Shown {
  /** The closing summary: the checked invariants and the statistics. */
  readonly lines: ReadonlyArray<string>
  /** The violated invariant, or null. */
  readonly broken: string | null
}

/** Runs the simulation, and prints each line as it is produced. */
export const show = (options: ShowOptions, paint: Paint, print: (line: string) => void): Shown => {
  const scenario = scenarioOf(options)
  const timeline = new Timeline(options.nodes, paint, print)
  timeline.head()
  try {
    const stats = simulate(scenario, {
      recorder: (scheduler) => ({
        isEnabled: true,
        note: (kind, text, node) => timeline.note(scheduler.now, kind, text, node)
      })
    })
    timeline.end()
    return { lines: [checkedSummary, totalsSummary(stats)], broken: null }
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    timeline.end()
    timeline.note(error.atMillis, "violation", error.rule, undefined)
    return { lines: [], broken: error.rule }
  }
}

/** Builds the demo scenario: production timings, and one fault at a time. Most faults end on their own. */
const scenarioOf = ({ hours, nodes, seed }: ShowOptions): Scenario => {
  const faultyMillis = Math.round(hours * 3_600_000)
  return {
    seed,
    voters: nodes,
    learners: 0,
    spares: 0,
    hasLongLists: false,
    settings: { ...defaultSettings, retainedEntries: 200 },
    timings: production,
    faultyMillis,
    changeMillis: 0,
    lossRate: 0.01,
    duplicateRate: 0.01,
    delayMillisMax: 5,
    lateRate: 0.001,
    halfOpenRate: 0.5,
    syncMillisMax: 5,
    startMillisMax: 200,
    restartMillisMax: 5000,
    huntsLeaders: false,
    proposeMillis: 5000,
    readMillis: 1000,
    snapshotMillis: 60_000,
    transferMillisMax: 200,
    transferLossRate: 0.2,
    installCrashRate: 0.1,
    killRate: 0.5,
    unpacedMax,
    clockSpread: clockSpreadMax,
    clients: {
      count: 4,
      locks: 3,
      ttlMillis: 10_000,
      thinkMillisMax: 6000,
      waitMillisMax: 20_000,
      holdMillisMax: 5000,
      timeoutMillis: 2000,
      cancelRate: 0.05,
      pauseRate: 0.02,
      vanishRate: 0.01,
      powerRate: 0.05,
      takesAtOnce: false,
      lossRate: 0.01,
      duplicateRate: 0.01
    },
    faults: drawDemoFaults(new Rng(seed), faultyMillis)
  }
}

const kinds: ReadonlyArray<FaultKind> = [
  "crash",
  "crash",
  "crash-leader",
  "crash-leader",
  "crash-all",
  "partition",
  "partition",
  "isolate-leader",
  "isolate-leader",
  "cut-link",
  "cut-one-way",
  "flap",
  "pause",
  "pause-leader",
  "slow-disk",
  "full-disk",
  "clock-back"
]

const onLinks: ReadonlySet<FaultKind> = new Set(["partition", "isolate-leader", "cut-link", "cut-one-way", "flap"])

/** Generates about 60 faults per simulated hour, with shorter gaps at the start of the run. */
const drawDemoFaults = (rng: Rng, untilMillis: number): ReadonlyArray<Fault> => {
  const faults: Array<Fault> = []
  let atMillis = 5000
  while (atMillis < untilMillis) {
    const share = () => rng.between(0, 999) / 1000
    const fault = {
      atMillis,
      kind: pickAt(kinds, rng.next()),
      node: share(),
      other: share(),
      millis: rng.between(500, 8000)
    }
    faults.push(fault)
    const lasts = rng.between(4000, 15_000)
    if (onLinks.has(fault.kind)) faults.push({ ...fault, atMillis: atMillis + lasts, kind: "heal" })
    atMillis += lasts + rng.between(2000, faults.length < 20 ? 10_000 : 90_000)
  }
  return faults
}

const checkedSummary = [
  "Checked after every step: election safety, leader append-only, log matching, leader completeness, state machine",
  "safety, durability, single-server membership changes, linearizable reads, snapshots and the replicated clock.",
  "Each entry was checked against the lock specification, and each grant for mutual exclusion on the clients' clocks.",
  "After the faults were healed, every client received its response and every lease ended."
].join("\n")

const totalsSummary = (stats: ReturnType<typeof simulate>): string => {
  const faults = [
    count(stats.turns, "step"),
    count(stats.elections, "election"),
    count(stats.crashes, "crash", "crashes"),
    count(stats.cuts, "link failure"),
    count(stats.pauses, "pause"),
    count(stats.diskFaults, "disk fault")
  ]
  const activity = [
    count(stats.grants, "grant"),
    count(stats.losses, "lost lease"),
    count(stats.forceReleases, "force-release"),
    count(stats.deadlocks, "detected deadlock"),
    count(stats.reads, "read"),
    count(stats.snapshots, "snapshot")
  ]
  return [
    `Totals: ${faults.join(", ")},`,
    `${activity.join(", ")}.`,
    `The cluster had fully recovered ${(stats.recoveryMillisMax / 1000).toFixed(1)} s after the faults ended.`
  ].join("\n")
}

const count = (number: number, singular: string, plural = `${singular}s`): string =>
  `${number.toLocaleString("en-US")} ${number === 1 ? singular : plural}`
