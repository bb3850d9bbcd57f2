/**
 * `npm run bench -- cost` counts what a lock cycle costs the client, the leader and a follower. The shipped bundles run
 * as real processes in lockstep, so the counts do not depend on the machine's load. Requires Linux and Valgrind.
 */
import { Console, Effect, Option, Record } from "effect"
import { Command, Flag } from "effect/cli"
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, rmSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import * as Flags from "../lib/Flags.ts"
import { table } from "../lib/Table.ts"
import * as Baseline from "./Baseline.ts"
import * as Build from "./Build.ts"
import { type LoadName, loadNames, loads, type Role, roles } from "./Loads.ts"
import * as Measure from "./Measure.ts"
import * as Start from "./Start.ts"

const toggle = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

const allLoads = [...loadNames, "idle", "start"] as const

const flags = {
  load: Flag.Literals("load", allLoads).pipe(
    Flag.withDescription(
      "Run only this load; repeatable (default all). `idle` measures memory per connection, and `start` whole processes"
    ),
    Flag.atLeast(0)
  ),
  role: Flag.Literals("role", roles).pipe(
    Flag.withDescription("Measure only this role; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  profile: Flag.Literals("profile", Measure.profileKinds).pipe(
    Flag.withDescription("List the most expensive functions. Only `instructions` requires Valgrind"),
    Flag.optional
  ),
  server: Flag.String("server").pipe(
    Flag.withDescription("Run the nodes from this directory of an installed package, such as an earlier release"),
    Flag.optional
  ),
  top: Flag.Int("top").pipe(Flag.withDescription("Functions to list (default 40)"), Flag.withDefault(40)),
  systemCalls: toggle("system-calls", "Count system calls with strace, instead of instructions"),
  check: toggle("check", `Fail if a figure exceeds the baseline by more than ${Baseline.tolerance * 100}%`),
  write: toggle("write", "Record improvements and new figures in bench/cost/baseline.json, and check the others"),
  reason: Flag.String("reason").pipe(
    Flag.filter((reason) => reason.trim() !== "", () => "a sentence"),
    Flag.withDescription(`With --write, accept each rise of over ${Baseline.tolerance * 50}% for this reason`),
    Flag.withDefault(undefined)
  ),
  json: Flags.json
}

/** The exit code of a check that cannot run on this machine. */
const skipped = 77

export const cost = Command.make("cost", flags, (options) =>
  Effect.gen(function*() {
    const selectedLoads = options.load.length === 0 ? allLoads : options.load
    const selectedRoles = options.role.length === 0 ? roles : options.role
    const cycleLoads = selectedLoads.filter((name) => name !== "idle" && name !== "start")
    const kind = Option.getOrNull(options.profile)
    const baseline = Baseline.read()
    const countsStart = selectedLoads.includes("start") && kind === null && !options.systemCalls
    const needsTool = (countsStart || cycleLoads.length > 0) && (kind === null || kind === "instructions")
    const tool = options.systemCalls && kind === null ? "strace" : "valgrind"
    if (needsTool && spawnSync(tool, ["--version"]).status !== 0) return yield* skip(`${tool} is not installed`)
    if (options.check && baseline.platform !== Baseline.platform) {
      return yield* skip(`the baseline is for ${baseline.platform}, but this is ${Baseline.platform}`)
    }
    const own = yield* Build.make
    const build = Option.isSome(options.server)
      ? { ...own, cli: resolve(options.server.value, "dist/effect/own/cli.cjs") }
      : own
    if (kind !== null) return yield* printProfiles(build, cycleLoads, selectedRoles, kind, options.top)

    const measure = options.systemCalls ? Measure.systemCalls : Measure.counts
    const figures: Record<string, number> = {}
    for (const load of selectedLoads) {
      if (load === "start" && !countsStart) continue
      const measured = yield* load === "start"
        ? Start.counts(build)
        : load === "idle"
        ? Measure.idleMemory(build)
        : measure(build, loads[load], rolesIn(load, selectedRoles))
      for (const [name, value] of Object.entries(measured)) figures[`${load}: ${name}`] = rounded(value)
    }
    yield* Console.log(options.json ? JSON.stringify(figures, null, 2) : comparison(baseline, figures))
    if (options.write) Baseline.write(Baseline.updated(baseline, figures, options.reason))
    if (options.check || options.write) yield* check(Baseline.read(), figures)
  }).pipe(Effect.scoped)).pipe(Command.withDescription("Count instructions, allocation and system calls per cycle"))

const rolesIn = (load: LoadName, selected: ReadonlyArray<Role>): ReadonlyArray<Role> =>
  selected.filter((role) => role === "leader" || loads[load].protocol === undefined)

const exitWith = (code: number, message: string): Effect.Effect<void> =>
  Effect.map(Console.error(message), () => void (process.exitCode = code))

const skip = (reason: string): Effect.Effect<void> => exitWith(skipped, `Cannot run the cost benchmark: ${reason}.`)

const check = (baseline: Baseline.Baseline, figures: Measure.Figures): Effect.Effect<void> => {
  const worse = Baseline.regressions(baseline, figures)
  const advice = "If the change is intended, record it with `npm run bench -- cost --write --reason TEXT`."
  return worse.length === 0 ? Effect.void : exitWith(1, `\nWorse than the baseline: ${worse.join(", ")}.\n${advice}`)
}

const rounded = (value: number): number => Number(value.toFixed(value < 100 ? 2 : 0))
const formatted = (value: number): string => rounded(value).toLocaleString("en-US")
const percent = (fraction: number): string => `${(fraction * 100).toFixed(1)}%`

const comparison = (baseline: Baseline.Baseline, figures: Measure.Figures): string =>
  table([
    ["per cycle or process", "measured", "baseline", "change"],
    ...Record.collect(figures, (name, value) => {
      const before = baseline.platform === Baseline.platform ? Baseline.referencesOf(baseline)[name] : undefined
      return [name, formatted(value), ...before === undefined ? [] : [formatted(before), percent(value / before - 1)]]
    })
  ])

const profileDirectory = ".bench-profiles"
const units = { instructions: "instructions", allocation: "bytes", cpu: "ns" }

const printProfiles = Effect.fnUntraced(function*(
  build: Build.Build,
  selectedLoads: ReadonlyArray<LoadName>,
  selectedRoles: ReadonlyArray<Role>,
  kind: Measure.ProfileKind,
  top: number
) {
  // The line numbers in a profile refer to these bundles.
  const bundles = join(profileDirectory, "bundles")
  rmSync(bundles, { recursive: true, force: true })
  mkdirSync(bundles, { recursive: true })
  cpSync(dirname(build.cli), bundles, { recursive: true })
  for (const load of selectedLoads) {
    const prefix = join(profileDirectory, `cost-${load}`)
    for (
      const { costs, role } of yield* Measure.profiles(build, loads[load], rolesIn(load, selectedRoles), {
        kind,
        prefix
      })
    ) {
      const total = costs.reduce((sum, [, value]) => sum + value, 0)
      const rows = costs.toSorted(([, a], [, b]) => b - a).slice(0, top)
        .map(([name, value]) => [name.slice(0, 90), formatted(value), percent(value / total)])
      const title = `${load}: ${role} ${units[kind]} per cycle`
      yield* Console.log(`${table([[title, formatted(total), ""], ...rows])}\n`)
    }
  }
})
