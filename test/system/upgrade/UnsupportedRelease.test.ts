/** What an operator sees who has skipped a release, and the way out that `docs/operate/upgrade.md` describes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { oldestSupportedRelease } from "../../../src/data/Releases.ts"
import * as Cluster from "../../support/Cluster.ts"
import { untilPrints } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, released, unpackSource } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as TestNode from "../../support/TestNode.ts"
import { assertStops } from "./Commands.ts"

/** The last release of the last unsupported peer protocol. */
const unsupported = released["0.7.0"]

it.live.runIf(has(commitOf(unsupported)))(
  "an upgraded node refuses the nodes of an unsupported release, and the cluster keeps its lock once all are upgraded",
  () =>
    Effect.gen(function*() {
      const launcher = join(unpackSource(unsupported, yield* tempDir, ["bin"]), "bin/holdfast.js")
      const old = yield* Cluster.make([1, 2, 3].map(() => ({ ...Cluster.loopback, launcher })))
      const { leader } = yield* Cluster.settled(old)
      const grant = yield* leader.request("POST", "/v1/locks/kept/acquire", { ttlMs: 3_600_000 })
      const upgrade = Effect.fnUntraced(function*(node: TestNode.TestNode) {
        yield* assertStops(node)
        return yield* Effect.tap(TestNode.make({ ...node, launcher: undefined }), ({ start }) => start)
      })

      const first = yield* upgrade(old[0])
      yield* untilPrints(first.process(), new RegExp(`older than ${oldestSupportedRelease.name}, the oldest supported`))
      assert.strictEqual((yield* first.request("GET", "/readyz")).status, 503)

      yield* Effect.andThen(Effect.forEach(old.slice(1), upgrade), first.ready)
      const { body } = yield* first.request("GET", "/v1/locks/kept")
      assert.containSubset(body["holders"], [{ token: grant.body["token"] }])
    })
)
