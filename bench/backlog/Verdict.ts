/**
 * Derives the figures of a trial from its observations, and compares them with the targets. Times are Unix
 * milliseconds.
 */

/** One second of the service's calls. The latency is NaN if no acquire succeeded. */
export interface Sample {
  readonly from: number
  readonly backlog: number
  readonly failed: number
  readonly p99Ms: number
}

export interface Attempt {
  readonly sentAt: number
  /** Infinite if the lock was never granted. */
  readonly millis: number
}

export interface FailedProbe {
  readonly sentAt: number
  readonly pid: number
}

/** The period of a scenario's fault, and the node that it has killed. */
export interface Fault {
  readonly from: number
  readonly to: number
  readonly killedPid?: number | undefined
}

const isDuring = ({ from, to }: Fault, at: number): boolean => at >= from && at <= to

/** A fault excuses a slow acquire, but not one that is never granted. */
export const unexcusedLatencies = (acquires: ReadonlyArray<Attempt>, fault: Fault): ReadonlyArray<number> =>
  acquires.filter(({ millis, sentAt }) => millis === Infinity || !isDuring(fault, sentAt)).map(({ millis }) => millis)

/** After a fault, only the killed node is excused, so that a node that crashes under the load fails the trial. */
export const unexcusedProbes = (probes: ReadonlyArray<FailedProbe>, fault: Fault): number =>
  probes.filter(({ pid, sentAt }) => !isDuring(fault, sentAt) && !(pid === fault.killedPid && sentAt > fault.to)).length

/** The steady load before the backlog. */
export interface Baseline {
  readonly perSecond: number
  readonly p99Ms: number
}

const stableSeconds = 3

/**
 * The seconds from `since` until latency is normal for three seconds in a row. Null unless it is also normal in the
 * last three. The upper bound of the threshold keeps an already overloaded baseline from counting as normal.
 */
export const recoverySeconds = (samples: ReadonlyArray<Sample>, baseline: Baseline, since: number): number | null => {
  const normalMs = Math.min(1_000, Math.max(250, 2 * baseline.p99Ms || 0))
  const isNormal = ({ backlog, failed, p99Ms }: Sample) =>
    p99Ms <= normalMs && failed === 0 && backlog <= baseline.perSecond * 2 * normalMs / 1_000
  const later = samples.filter(({ from }) => from >= since)
  const isStableFrom = (at: number) => later.slice(at, at + stableSeconds).every(isNormal)
  if (later.length < stableSeconds || !isStableFrom(later.length - stableSeconds)) return null
  return (later.find((_, at) => isStableFrom(at))!.from - since) / 1_000
}

/** The number of waiters that were never granted the lock, or only after a waiter that had queued later. */
export const placesLost = (queue: ReadonlyArray<number>, grants: ReadonlyArray<number>): number => {
  const turns = queue.map((waiter) => grants.indexOf(waiter))
  return turns.filter((turn, at) => turn < 0 || turns.slice(at).some((other) => other >= 0 && other < turn)).length
}

export interface Figures {
  /** Calls per second in a closed loop. */
  readonly capacity: number
  /** The successful calls per second during the backlog, as a fraction of the capacity. Null if not applicable. */
  readonly shareOfCapacity: number | null
  readonly recoverySeconds: number | null
  readonly failed: number
  /** The locks that the clients under load have lost. */
  readonly lost: number
  readonly bystandersLost: number
  /** Includes the calls that never returned. */
  readonly bystandersFailed: number
  readonly placesLost: number
  /** This figure and the following ones exclude the time of a fault. */
  readonly bystanderP99Ms: number
  readonly livenessFailures: number
  readonly elections: number
}

/** Conditions, by their description. */
type Conditions = Readonly<Record<string, (figures: Figures) => boolean>>

export interface Targets {
  readonly all: Conditions
  /** These do not apply to a released package, whose flow control can no longer change. */
  readonly current: Conditions
}

const always: Conditions = {
  "no bystander loses its lock": ({ bystandersLost }) => bystandersLost === 0,
  "no bystander loses its place": (figures) => figures.placesLost === 0,
  "no election without a fault": ({ elections }) => elections === 0,
  "/healthz responds": ({ livenessFailures }) => livenessFailures === 0
}

const drains: Conditions = {
  ...always,
  "a bystander's acquire takes under 2 s at p99": ({ bystanderP99Ms }) => bystanderP99Ms < 2_000,
  "the backlog drains": (figures) => figures.recoverySeconds !== null
}

const servesBystanders: Conditions = {
  ...drains,
  "no call of a bystander fails": ({ bystandersFailed }) => bystandersFailed === 0
}

/** A bystander's acquire may need a new session too. */
const rejectsSessions: Conditions = { ...always, "new sessions are rejected": ({ failed }) => failed > 0 }

const noLoss: Conditions = { "no client under load loses a lock": ({ lost }) => lost === 0 }
const noFailure: Conditions = { "no call under load fails": ({ failed }) => failed === 0 }
const goodput: Conditions = { "40% of the capacity succeeds": ({ shareOfCapacity }) => (shareOfCapacity ?? 0) >= 0.4 }

export const targets = {
  burst: { all: servesBystanders, current: { ...noLoss, ...noFailure, ...goodput } },
  // A release has its own timeout, which a pause can outlast.
  pause: { all: drains, current: noLoss },
  abandonedBurst: { all: servesBystanders, current: { ...noLoss, ...noFailure } },
  overload: { all: servesBystanders, current: { ...noLoss, ...goodput } },
  // Below the capacity, no call may fail with any release.
  belowCapacity: { all: { ...servesBystanders, ...noLoss, ...noFailure }, current: {} },
  renewals: { all: rejectsSessions, current: noLoss },
  // The renewals can exceed the capacity before the rejection starts (ADR 21).
  overshoot: { all: rejectsSessions, current: {} }
} satisfies Record<string, Targets>

export const missed = ({ all, current }: Targets, figures: Figures, isReleased = false): ReadonlyArray<string> =>
  Object.entries(isReleased ? all : { ...all, ...current }).flatMap(([name, holds]) => holds(figures) ? [] : [name])
