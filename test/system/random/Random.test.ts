/** Runs the random test for all client libraries on one real cluster, as many at once as the machine can serve. */
import { assert, describe, layer } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer } from "effect"
import * as RandomRun from "../../conformance/random/RandomRun.ts"
import * as Testbed from "../../conformance/random/Testbed.ts"
import { subjects } from "../../conformance/Subjects.ts"
import { pythonAdapter } from "../../support/adapters/Programs.ts"
import { python } from "../../support/adapters/Toolchains.ts"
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

const setUp = Effect.all({
  programs: Effect.forEach(selected, ({ program }) => program, { concurrency: 2 }),
  testbed: Testbed.make(nodes)
})

class Fixture extends Context.Service<Fixture, Effect.Success<typeof setUp>>()("test/system/random/Fixture") {}

layer(Layer.effect(Fixture, setUp), { excludeTestServices: true })("Random test", (it) => {
  for (const { seed, transport } of rounds) {
    describe.runIf(selected.length > 0)(`--seed ${seed} --transport ${transport}`, () => {
      for (const [index, { library, name }] of selected.entries()) {
        it.effect(`${name} violates no invariant under random faults`, () =>
          Effect.gen(function*() {
            const { programs, testbed } = yield* Fixture
            yield* testbed.admit
            const prefix = `${seed}/${transport}/${library}/`
            const options = { millis: seconds * 1_000, prefix, program: programs[index]!, seed, transport }
            const counts = yield* RandomRun.run(testbed, options)
            console.log(prefix, Object.entries(counts).map((entry) => entry.join(": ")).toSorted().join(", "))
            assert.deepEqual(RandomRun.lowCounts(counts), [], "the run has tested too little")
          }), { concurrent: true })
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
        const exit = yield* Effect.exit(RandomRun.run((yield* Fixture).testbed, options))
        assert.match(
          Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "no violation",
          /lease is longer|lease was extended|cluster does not|released while/
        )
      })
  )
})
