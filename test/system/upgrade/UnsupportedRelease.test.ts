/** The refusal of an unsupported node or client, and the way out that `docs/operate/upgrade.md` describes. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { oldestSupportedRelease } from "../../../src/data/Releases.ts"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, released, unpackSource } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as TestNode from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { assertStops, flagFor } from "./Commands.ts"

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

      const upgraded = yield* upgrade(old[0])
      const refusal = `older than ${oldestSupportedRelease.name}, the oldest supported release`
      yield* until("the node logs the refusal", Effect.sync(() => upgraded.said().includes(refusal) || null))
      assert.strictEqual((yield* upgraded.request("GET", "/readyz")).status, 503)

      yield* Effect.andThen(Effect.forEach(old.slice(1), upgrade), upgraded.ready)
      const { body } = yield* upgraded.request("GET", "/v1/locks/kept")
      assert.containSubset(body["holders"], [{ token: grant.body["token"] }])
    })
)

/** The only release of RPC stream version 1. */
const first = released["0.1.0+3bde2ce"]

it.live.runIf(has(commitOf(first)))(
  "a node refuses the RPC client of the first release, which runs no job and names the oldest supported release",
  () =>
    Effect.gen(function*() {
      const launcher = join(unpackSource(first, yield* tempDir, ["bin"]), "bin/holdfast.js")
      const { nodes } = yield* Cluster.start({ releases: ["current"] })
      const program = [process.execPath, launcher] as const
      const { code, stderr, stdout } = yield* runToEnd(["run", flagFor(nodes), "job", "--", "echo", "ran"], { program })
      assert.notStrictEqual(code, 0)
      assert.strictEqual(stdout, "")
      assert.include(stderr, oldestSupportedRelease.name)
    })
)
