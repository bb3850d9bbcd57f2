/**
 * Runs every conformance scenario against every client library, on one real cluster. `--transport http` disables the
 * stream in the clients, and `--release previous` runs the nodes of the previous release.
 *
 * A gateway applies each fault to HTTP requests and to the requests of a stream alike, and the nodes' metrics must show
 * the expected transport. `--short` omits the copies of the clients with injected bugs. CI runs the default transport
 * as part of `npm run check -- clients`, and the nightly tier runs the other variants.
 */
import { describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import * as Cluster from "../../scenarios/conformance/Cluster.ts"
import { subjects } from "../../scenarios/conformance/Subjects.ts"
import { assertConforms, stagesWith, start } from "../../scenarios/conformance/Suite.ts"
import { canRunPart, has } from "../../support/Prerequisite.ts"
import { releasesByName } from "../../support/Release.ts"
import * as Options from "../Options.ts"

const release = releasesByName[Options.oneOf("release", Object.keys(releasesByName))]!
const transport = Options.oneOf("transport", ["stream", "http"])

const stages = stagesWith(Options.integer("waiters", 200))
  .map((stage) => stage.filter((scenario) => scenario.transport !== "stream" || transport === "stream"))
  .map((stage) => stage.filter(({ needsCurrentNodes }) => !needsCurrentNodes || release === "current"))
  .filter((stage) => stage.length > 0)

const selected = subjects
  .filter(({ library }) => Options.string("client", library).split(",").includes(library))
  .filter(({ mustFail }) => mustFail === undefined || !Options.isShort)
  .filter(({ name, needs }) => canRunPart(`the conformance of ${name}`, ...needs))

const setUp = Effect.gen(function*() {
  const cluster = yield* Cluster.make(release)
  const running = yield* Effect.forEach(selected, (subject, at) => start(cluster, transport, subject, at), {
    concurrency: 2
  })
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
