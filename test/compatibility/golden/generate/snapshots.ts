/**
 * Fixtures for lock snapshots. A release applies seeded random logs, and a snapshot is kept if it contains a flag or a
 * schema field that no earlier one had.
 */
import { Arbitrary, Effect } from "effect"
import { type Generators, randomLogs } from "../../../system/upgrade/logs/randomLogs.ts"
import { toJson } from "../Fixture.ts"
import { snapshotCodec } from "../SnapshotCodec.ts"
import { pathsIn, samplesOf } from "./samples.ts"
import { type Load, record, type SubjectEncoding, type Untyped } from "./source.ts"

export const snapshotFixtures = async (load: Load, generators: Generators): Promise<ReadonlyArray<SubjectEncoding>> => {
  const { LockStore } = await load("src/node/LockStore.ts")
  const makeStore = (): Untyped => Effect.runSync(Effect.provide(LockStore, LockStore.layer) as Untyped)
  const codec = snapshotCodec(makeStore)
  const { featuresOf, required } = await observeWriter(load)
  const logs = randomLogs(generators, false)
  const seen = new Set<string>()
  const fixtures: Array<SubjectEncoding> = []
  for (const makeLog of await Effect.runPromise(Arbitrary.sampleEffect(logs, { count: 150, size: 40, seed: 1 }))) {
    const [store, log] = [makeStore(), makeLog()]
    for (let next = log.next(), index = 1; !next.done; index++) {
      const { commands, note, time } = next.value
      const payload = { _tag: "Command", bytes: store.encode(commands.map(withReason), note) }
      next = log.next(store.apply({ index, term: 1, time, payload }).settled)
      let version = 0
      const features = featuresOf(() => version = codec.encode(store)[4]!).map((feature) => `${version} ${feature}`)
      if (features.every((feature) => seen.has(feature))) continue
      for (const feature of features) seen.add(feature)
      fixtures.push(record(`lock-snapshot-${version}`, codec, store))
    }
  }
  const missing = required.filter((path) => ![...seen].some((feature) => feature.endsWith(` ${path}`)))
  if (missing.length > 0) throw new Error(`no lock snapshot contains ${missing.join(", ")}`)
  return fixtures
}

/** Adds a reason to revocations, because the random logs never include one. */
const withReason = (command: Untyped): unknown => command._tag === "Free" ? { ...command, reason: "stuck" } : command

/** Instruments the snapshot writer of the release. `required` lists the fields of the schema in its records. */
const observeWriter = async (load: Load) => {
  const { prototype } = (await load("src/data/ByteWriter.ts") ?? await load("src/lock/snapshot/ByteWriter.ts"))
    .ByteWriter
  const { beyond, BeyondSchema } = await load("src/lock/snapshot/Format.ts")
  let features: Array<string> | undefined
  const { byte } = prototype
  prototype.byte = function(value: number) {
    const writer = features && /at (write(?:Claim|Session|Outcome|Hold|Additions)) /.exec(callSite())?.[1]
    // The low bits of a flag byte are an enum of two or three bits, and the others are independent.
    if (writer) features?.push(...[3, 7, 8, 16, 32, 64, 128].map((mask) => `${writer} ${mask} ${value & mask}`))
    return byte.call(this, value)
  }
  if (beyond !== undefined) {
    const { write } = beyond
    beyond.write = (to: unknown, value: unknown) => {
      features?.push(...pathsIn(toJson(value)))
      write(to, value)
    }
  }
  const featuresOf = (write: () => void): ReadonlyArray<string> => {
    const found = features = []
    write()
    features = undefined
    return found
  }
  return { featuresOf, required: BeyondSchema === undefined ? [] : [...new Set(pathsIn(samplesOf(BeyondSchema)))] }
}

/** The stack frame that called the instrumented method. */
const callSite = (): string => {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 3
  const { stack = "" } = new Error("call site")
  Error.stackTraceLimit = stackTraceLimit
  return stack.split("\n")[3] ?? ""
}
