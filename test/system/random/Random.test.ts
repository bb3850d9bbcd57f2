/**
 * Runs the random test for all client libraries on one real cluster, as many at once as the machine can serve.
 *
 * The workers of one long-lived client with default settings acquire, wait, hold, cancel and release, while another
 * client contends and an operator revokes locks. A proxy delays, reorders, splits and rejects requests and responses,
 * and resets, stalls and silences connections. The client's process is also paused, TypeScript's event loop is
 * blocked, and at the end running work meets an outage and a close. `Checker.ts` in `test/scenarios/conformance/random`
 * lists the invariants.
 *
 * A run continues until it has enough samples and results (`RandomRun.ts`), and fails without them. The default suite
 * takes up to about 25 minutes on a machine that runs one client at a time. A seed does not determine the interleaving,
 * so a failure may need several replays. It prints the requests, responses and faults of the affected call.
 *
 * The test does not cover client RPC, TLS, elections, watches or faults of the nodes. With a TTL under six seconds, it
 * detects a missing renewal only if the lease expires late in a long calm phase without pauses.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer } from "effect"
import * as RandomRun from "../../scenarios/conformance/random/RandomRun.ts"
import * as Testbed from "../../scenarios/conformance/random/Testbed.ts"
import { subjects } from "../../scenarios/conformance/Subjects.ts"
import { pythonAdapter } from "../../support/adapters/Programs.ts"
import { python } from "../../support/adapters/Toolchains.ts"
import { nowMillis } from "../../support/Now.ts"
import { canRunPart, has } from "../../support/Prerequisite.ts"
import * as Options from "../Options.ts"

const firstSeed = Options.integer("seed", 1, 0)
const seconds = Options.integer("seconds", 40, 1, 1_200)
const nodes = Options.integer("nodes", 1, 1, 3)
const allTransports = ["stream", "http"] as const
const transports = Options.isSet("transport") ? [Options.oneOf("transport", allTransports)] : allTransports
const rounds = Array.from({ length: Options.integer("seeds", 1) }, (_, index) => firstSeed + index)
  .flatMap((seed) => transports.map((transport) => ({ seed, transport })))

const selected = subjects
  .filter(({ library, mustFail }) => !mustFail && Options.string("client", library).split(",").includes(library))
  .filter(({ name, needs }) => canRunPart(`the random test of ${name}`, ...needs))

/** The time that a run needs beyond its minimum duration: for its first revocations, last cycle and last jobs. */
const overrunMillis = 80_000
const reserveMillis = 300_000

/**
 * Returns a function that gives the next run its extension. All runs share one reserve, to which each adds the time
 * that it has not used, so the suite has a time limit even if a slow machine runs one client at a time.
 */
const makeExtensions = () => {
  let endsAt = nowMillis() + reserveMillis
  return (): number => {
    const left = endsAt - nowMillis()
    endsAt += seconds * 1_000 + overrunMillis
    return Math.max(0, Math.min(reserveMillis, left))
  }
}

/** Replaces the timeout of the test, which would include the wait for admission. */
const run = (testbed: Testbed.Testbed, options: RandomRun.Options) =>
  Effect.timeout(RandomRun.run(testbed, options), options.millis + options.extensionMillis + 4 * overrunMillis)

const setUp = Effect.all({
  programs: Effect.forEach(selected, ({ program }) => program, { concurrency: 2 }),
  testbed: Testbed.make(nodes, Options.isSet("tiny-window")),
  nextExtension: Effect.sync(makeExtensions)
})

class Fixture extends Context.Service<Fixture, Effect.Success<typeof setUp>>()("test/system/random/Fixture") {}

layer(Layer.effect(Fixture, setUp), { excludeTestServices: true })("Random test", (it) => {
  for (const { seed, transport } of rounds) {
    describe.runIf(selected.length > 0)(`--seed ${seed} --transport ${transport}`, () => {
      for (const [index, { library, name }] of selected.entries()) {
        it.effect(`${name} violates no invariant under random faults`, () =>
          Effect.gen(function*() {
            const { nextExtension, programs, testbed } = yield* Fixture
            yield* testbed.admit
            const prefix = `${seed}/${transport}/${library}/`
            const options = { millis: seconds * 1_000, prefix, program: programs[index]!, seed, transport }
            const counts = yield* run(testbed, { ...options, extensionMillis: nextExtension() })
            console.log(prefix, Object.entries(counts).map((entry) => entry.join(": ")).toSorted().join(", "))
            assert.deepEqual(RandomRun.lowCounts(counts), [], "the run has tested too little")
          }), { concurrent: true, timeout: 0 })
      }
    })
  }

  if (Options.isSet("client")) return
  it.effect.runIf(has(python))(
    "a client that relies on its whole TTL fails the comparison of leases",
    () =>
      Effect.gen(function*() {
        const bug = { file: "_session.py", from: "_LOST_AFTER = 0.9", to: "_LOST_AFTER = 1.0" }
        const program = yield* pythonAdapter("threads", bug)
        const options = { millis: 1, prefix: "control/", program, seed: firstSeed, transport: "stream" } as const
        const exit = yield* Effect.exit(run((yield* Fixture).testbed, { ...options, extensionMillis: 60_000 }))
        assert.match(
          Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "no violation",
          /lease is longer|lease was extended|cluster does not|released while/
        )
      })
  )
})
