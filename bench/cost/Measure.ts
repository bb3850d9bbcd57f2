/**
 * The measurements of the cost benchmark. Each starts its own cluster, and reports its figures per lock cycle or per
 * connection.
 */
/* oxlint-disable no-await-in-loop -- one party runs at a time */
import { Effect } from "effect"
import { copyFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Build } from "./Build.ts"
import * as Callgrind from "./Callgrind.ts"
import * as Cluster from "./Cluster.ts"
import type { Load, Role } from "./Loads.ts"
import { profileFile, type Profiler, profilers } from "./party/Protocol.ts"
import * as Profiles from "./Profiles.ts"
import * as Strace from "./Strace.ts"

/** Figures by name, such as `leader instructions`. */
export type Figures = Readonly<Record<string, number>>

const warmCluster = Effect.fnUntraced(function*(
  build: Build,
  load: Load,
  roles: ReadonlyArray<Role>,
  launcher?: Cluster.Launcher
) {
  const cluster = yield* Cluster.start(build, load, Object.fromEntries(roles.map((role) => [role, launcher])))
  yield* Effect.promise(async () => {
    await cluster.parties.client.send("addWorkers", load.workers)
    await cluster.run(load.warmUpCycles / 2)
    // A full collection discards some optimized code. Running it now keeps it out of the measurement.
    for (const role of roles) await cluster.parties[role].send("collect")
    await cluster.run(load.warmUpCycles / 2)
    if (launcher !== undefined) { for (const role of roles) await Callgrind.instrument(cluster.parties[role]) }
  })
  return cluster
})

/** Runs the measured cycles. Returns their number, and the bytes that each role allocated. */
const runMeasured = ({ parties, run }: Cluster.Cluster, load: Load, roles: ReadonlyArray<Role>, profiler: Profiler) =>
  Effect.promise(async () => {
    for (const role of roles) await parties[role].send("begin", profilers.indexOf(profiler))
    const { cycles } = await run(load.measuredCycles)
    return { cycles, allocated: await Promise.all(roles.map((role) => parties[role].send("end"))) }
  })

/** Instructions and allocated bytes per cycle. */
export const counts = Effect.fnUntraced(function*(build: Build, load: Load, roles: ReadonlyArray<Role>) {
  const cluster = yield* warmCluster(build, load, roles, Callgrind.launcher)
  const { allocated, cycles } = yield* runMeasured(cluster, load, roles, "none")
  return Object.fromEntries(roles.flatMap((role, at) => [
    [`${role} instructions`, Callgrind.instructions(cluster.parties[role]) / cycles],
    [`${role} allocated bytes`, allocated[at]! / cycles]
  ])) as Figures
}, Effect.scoped)

/** System calls per cycle, in total and by name. Calls that are rarer than one in a hundred cycles are not named. */
export const systemCalls = Effect.fnUntraced(function*(build: Build, load: Load, roles: ReadonlyArray<Role>) {
  const { parties, run } = yield* warmCluster(build, load, roles)
  const tracers = yield* Effect.forEach(roles, (role) => Effect.promise(() => Strace.attach(parties[role])))
  const { cycles, rounds } = yield* Effect.promise(() => run(load.measuredCycles))
  const traced = yield* Effect.forEach(tracers, (detach) => Effect.promise(detach))
  return Object.fromEntries(roles.flatMap((role, at) => {
    // Each step reads one command from the control channel and writes one response.
    const control = (name: string) => name === "read" || name === "write" ? rounds * Cluster.stepsPerRound[role] : 0
    const calls = Object.entries(traced[at]!).map(([name, count]) => [name, (count - control(name)) / cycles] as const)
    return [
      [`${role} system calls`, calls.reduce((sum, [, count]) => sum + count, 0)],
      ...calls.filter(([, count]) => count >= 0.01).map(([name, count]) => [`${role} ${name} calls`, count])
    ]
  })) as Figures
}, Effect.scoped)

/** The first connections also pay for lazy initialization, so only those that are added later are measured. */
const [firstConnections, measuredConnections] = [256, 512]

/** The memory that a connection retains after it has completed one cycle. */
export const idleMemory = Effect.fnUntraced(function*(build: Build) {
  const { parties: { client, leader }, run } = yield* Cluster.start(build, { pattern: "once", roundMillis: 2 })
  const retainedAfter = (connections: number) =>
    Effect.promise(async () => {
      await client.send("addWorkers", connections)
      await run(connections)
      return { client: await client.send("collect"), leader: await leader.send("collect") }
    })
  const before = yield* retainedAfter(firstConnections)
  const after = yield* retainedAfter(measuredConnections)
  return {
    "client bytes per connection": (after.client - before.client) / measuredConnections,
    "leader bytes per connection": (after.leader - before.leader) / measuredConnections
  } as Figures
}, Effect.scoped)

export const profileKinds = ["instructions", "allocation", "cpu"] as const
export type ProfileKind = typeof profileKinds[number]

/** Each role's cost per cycle by function. V8's own profiles are also saved, at paths that start with `prefix`. */
export const profiles = Effect.fnUntraced(function*(
  build: Build,
  load: Load,
  roles: ReadonlyArray<Role>,
  { kind, prefix }: { readonly kind: ProfileKind; readonly prefix: string }
) {
  const cluster = yield* warmCluster(
    build,
    load,
    roles,
    kind === "instructions" ? Callgrind.profilingLauncher : undefined
  )
  const { cycles } = yield* runMeasured(cluster, load, roles, kind === "instructions" ? "none" : kind)
  const sumsOf = (role: Role): ReadonlyMap<string, number> => {
    if (kind === "instructions") return Callgrind.instructionsByFunction(cluster.parties[role])
    const file = join(cluster.parties[role].directory, profileFile)
    copyFileSync(file, `${prefix}-${role}.${kind === "cpu" ? "cpuprofile" : "heapprofile"}`)
    const parsed = JSON.parse(readFileSync(file, "utf8"))
    return kind === "cpu" ? Profiles.nanosByFunction(parsed) : Profiles.bytesByFunction(parsed)
  }
  return roles.map((role) => ({ role, costs: [...sumsOf(role)].map(([name, sum]) => [name, sum / cycles] as const) }))
}, Effect.scoped)
