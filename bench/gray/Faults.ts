/**
 * The faults that make one node slow or stop it. They act on the process from the outside, so they are the same for
 * every system.
 */
import { Effect, type Scope } from "effect"
import { loopback, type Site } from "../../test/support/Cluster.ts"
import * as Namespaces from "../../test/support/Namespaces.ts"
import * as SlowDisk from "../../test/support/SlowDisk.ts"
import * as SlowLink from "./SlowLink.ts"

export interface Fault {
  readonly name: string
  /** The cause that the status must name. Null for an outage, under which only the client packages are measured. */
  readonly cause: "disk" | "cpu" | "link" | null
  /** The reason why this machine cannot inject the fault, or null. */
  readonly obstacle: () => string | null
  readonly prepare: Effect.Effect<Prepared, never, Scope.Scope>
}

interface Prepared {
  /** Where the three nodes must run. */
  readonly sites: ReadonlyArray<Site>
  /** Applies the fault to the node at this position until the scope closes. */
  readonly inject: (position: number, pid: number) => Effect.Effect<unknown, never, Scope.Scope>
}

const nodeCount = 3

const slowSyncs = (name: string, millis: number): Fault => ({
  name,
  cause: "disk",
  obstacle: SlowDisk.obstacle,
  prepare: Effect.map(Effect.replicateEffect(SlowDisk.make({ syncsOnly: true }), nodeCount), (disks) => ({
    sites: disks.map(({ within }) => ({ ...loopback, within })),
    inject: (at) => Effect.acquireRelease(disks[at]!.delay({ sync: millis }), () => disks[at]!.heal)
  }))
})

const signal = (pid: number, name: NodeJS.Signals) => Effect.sync(() => process.kill(pid, name))

/** The period is that of a container's CPU quota. Unlike a quota, this also stops a process that is mostly idle. */
const starve = (pid: number) => {
  const period = Effect.all([signal(pid, "SIGSTOP"), Effect.sleep(90), signal(pid, "SIGCONT"), Effect.sleep(10)])
  return Effect.forkScoped(Effect.ensuring(Effect.forever(period), signal(pid, "SIGCONT")))
}

const starved: Fault = {
  name: "runs 10% of the time",
  cause: "cpu",
  obstacle: () => null,
  prepare: Effect.succeed({ sites: Array.from({ length: nodeCount }, () => loopback), inject: (_, pid) => starve(pid) })
}

const frozen: Fault = {
  ...starved,
  name: "frozen",
  cause: null,
  prepare: Effect.succeed({
    sites: Array.from({ length: nodeCount }, () => loopback),
    inject: (_, pid) => Effect.acquireRelease(signal(pid, "SIGSTOP"), () => signal(pid, "SIGCONT"))
  })
}

/** A full file system would still accept overwrites of the write-ahead log, so the injector fails every write. */
const fullDisk: Fault = {
  name: "disk is full",
  cause: null,
  obstacle: SlowDisk.obstacle,
  prepare: Effect.map(Effect.replicateEffect(SlowDisk.make(), nodeCount), (disks) => ({
    sites: disks.map(({ within }) => ({ ...loopback, within })),
    inject: (at) => Effect.acquireRelease(disks[at]!.fill, () => disks[at]!.heal)
  }))
}

/** Affects the node's peers and its clients. */
const slowLink = (name: string, impairment: SlowLink.Impairment): Fault => ({
  name,
  cause: "link",
  obstacle: SlowLink.obstacle,
  prepare: Effect.gen(function*() {
    const cables = yield* Namespaces.make(nodeCount)
    const impair = yield* SlowLink.make(cables[0]!.bridge, impairment)
    return { sites: cables.map(({ site }) => site), inject: (at) => impair(cables[at]!) } satisfies Prepared
  })
})

export const faults = {
  "sync-200ms": slowSyncs("syncs take 200 ms", 200),
  "sync-2s": slowSyncs("syncs take 2 s", 2_000),
  "sync-hung": slowSyncs("syncs hang", Infinity),
  starved,
  loss: slowLink("30% packet loss", { lossPercent: 30, delayMillis: 0 }),
  delay: slowLink("300 ms round trip", { lossPercent: 0, delayMillis: 150 }),
  frozen,
  "full-disk": fullDisk
}

export type FaultKey = keyof typeof faults

export const faultKeys = Object.keys(faults) as Array<FaultKey>
