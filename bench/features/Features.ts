/**
 * The features under measurement, and the check of their results. Each operation observes one fencing token, so one
 * check serves all interfaces.
 */
import { Array } from "effect"

/** What every driver does with a worker's lock. A driver may offer only some operations. */
export type Operation =
  /** Acquires and releases the lock: exclusively, as a reader, or as one of three permits. */
  | "lock"
  | "shared"
  | "permits"
  /** Acquires and releases the locks `NAME/0` to `NAME/3` together. */
  | "several"
  /** Campaigns, reads the leader, compares its value, and resigns. */
  | "election"
  /** Runs work under the lock with a new run key, and completes the key. */
  | "once"
  /** Makes the same call with `completedKey`, and observes the run that completed it. */
  | "skip"
  /** Starts the only worker of `partitionCount` partitions, observes partition 0, and stops when all are served. */
  | "partitions"
  /** Acquires and releases the lock, and waits until an open watch reports the release. */
  | "watch"
  /** Acquires the lock, force-releases it, and checks that its token is no longer valid. */
  | "free"
  /** Reads a held lock. */
  | "get"
  | "check"
  | "explain"
  | "history"
  /** Finds a held lock by a part of its name. */
  | "search"
  /** Reads the `listLength` held locks whose prefix is `NAME/`, and observes the first. */
  | "list"

export const listLength = 100

export const partitionCount = 8

export const completedKey = "completed"

export interface Feature {
  readonly operation: Operation
  /** Whether all workers use one lock. */
  readonly isContended?: true
  /** The acquire fields with which the benchmark itself holds each lock meanwhile. */
  readonly heldWith?: object
  /** Whether the benchmark completes `completedKey` of each lock beforehand, and forgets all keys afterward. */
  readonly usesRunKeys?: true
  /** The tokens that the operations on one lock observe. */
  readonly tokens: "increasing" | "distinct" | "held"
}

const write = (operation: Operation): Feature => ({ operation, tokens: "increasing" })

const read = (operation: Operation): Feature => ({ operation, heldWith: {}, tokens: "held" })

/** The lock is held throughout, so an operation that did not share it would never end. */
const sharing = (operation: Operation, heldWith: object): Feature => ({
  operation,
  isContended: true,
  heldWith,
  tokens: "distinct"
})

export const features = {
  "lock": write("lock"),
  "contended": { ...write("lock"), isContended: true },
  "shared": sharing("shared", { mode: "shared" }),
  "permits": sharing("permits", { permits: 3 }),
  "several": write("several"),
  "election": write("election"),
  "once": { ...write("once"), usesRunKeys: true },
  "skip": { operation: "skip", usesRunKeys: true, tokens: "held" },
  "partitions": write("partitions"),
  "watch": write("watch"),
  "force-release": write("free"),
  "get": read("get"),
  "check": read("check"),
  "explain": read("explain"),
  "history": read("history"),
  "search": read("search"),
  "list": { ...read("list"), isContended: true }
} satisfies Record<string, Feature>

export type FeatureName = keyof typeof features

export const featureNames = Object.keys(features) as Array<FeatureName>

/** A worker's lock. */
export interface Target {
  readonly name: string
  readonly value: string
  /** The token with which the benchmark holds the lock or has completed its key, or 0. */
  readonly token: number
}

/** A driver records the token of a grant while it holds the lock, so the order is that of the grants. */
export type Observation = readonly [worker: number, token: number]

/** Whether every worker has completed an operation, and every token is one that the feature allows. */
export const isCorrect = (
  { tokens: expected }: Feature,
  targets: ReadonlyArray<Target>,
  observations: ReadonlyArray<Observation>
): boolean =>
  new Set(observations.map(([worker]) => worker)).size === targets.length &&
  Object.values(Array.groupBy(observations, ([worker]) => targets[worker]!.name)).every((ofLock) => {
    const [held, tokens] = [targets[ofLock[0][0]]!.token, ofLock.map(([, token]) => token)]
    if (expected === "held") return tokens.every((token) => token === held)
    const ordered = expected === "distinct" ? tokens.toSorted((a, b) => a - b) : tokens
    return ordered.every((token, at) => token > (ordered[at - 1] ?? held))
  })
