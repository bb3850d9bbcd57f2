/** Runs every conformance scenario against every client library, on one real cluster. */
import { describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import * as Cluster from "../../conformance/Cluster.ts"
import { subjects } from "../../conformance/Subjects.ts"
import { assertConforms, stages, start } from "../../conformance/Suite.ts"
import { canRunPart, has } from "../../support/Prerequisite.ts"
import * as Options from "../Options.ts"

const selected = subjects
  .filter(({ library }) => Options.string("client", library).split(",").includes(library))
  .filter(({ name, needs }) => canRunPart(`the conformance of ${name}`, ...needs))

const setUp = Effect.gen(function*() {
  const cluster = yield* Cluster.make("current")
  const running = yield* Effect.forEach(selected, (subject, at) => start(cluster, subject, at), { concurrency: 2 })
  return { cluster, running }
})

class Fixture extends Context.Service<Fixture, Effect.Success<typeof setUp>>()("test/system/conformance/Fixture") {}

layer(Layer.effect(Fixture, setUp), { excludeTestServices: true })("Conformance", (it) => {
  for (const [index, stage] of stages.entries()) {
    describe.runIf(selected.length > 0)(`stage ${index + 1}`, () => {
      for (const scenario of stage) {
        it.effect.runIf(has(...scenario.needs ?? []))(
          scenario.title,
          () => Effect.flatMap(Fixture, ({ cluster, running }) => assertConforms(cluster, scenario, running)),
          { concurrent: true }
        )
      }
    })
  }
})
