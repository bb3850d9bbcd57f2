/** The upgrade step of a cluster that has no key and listens beyond loopback: `HOLDFAST_INSECURE=true`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { acquire } from "../../support/Locks.ts"
import * as Namespaces from "../../support/Namespaces.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, installationOf } from "../../support/Release.ts"
import { argsOf, type TestNode } from "../../support/TestNode.ts"
import { assertStops } from "./Commands.ts"
import { earlierReleases } from "./Releases.ts"

const previous = earlierReleases.at(-1)!

it.live.runIf(has(Namespaces.obstacle, commitOf(previous)))(
  "a keyless cluster on the network upgrades node by node with HOLDFAST_INSECURE=true, and rolls back with it",
  () =>
    Effect.gen(function*() {
      yield* installationOf(previous)
      // The harness sets the variable for every node that is not on loopback, in either release.
      const nodes = yield* Cluster.make((yield* Namespaces.make(3)).map(({ site }) => ({ ...site, release: previous })))
      const [first] = nodes
      yield* Effect.forEach(nodes, ({ ready }) => ready)
      const lock = { ttlMs: 600_000 }
      const tokenOf = (node: TestNode, name: string) =>
        Effect.map(acquire(node, name, lock), ({ body }) => Number(body["token"]))
      let token = yield* tokenOf(first, "kept")

      yield* assertStops(first)
      const { code, stderr } = yield* runToEnd(argsOf(first), { within: first.within ?? [] })
      assert.strictEqual(code, 1)
      assert.include(stderr, "HOLDFAST_INSECURE=true")

      for (const release of ["current", previous] as const) {
        for (const node of nodes) {
          yield* node.restartWith(release)
          yield* Cluster.caughtUp(nodes)
          assert.strictEqual((yield* acquire(node, "kept", lock)).status, 409)
          const next = yield* tokenOf(node, `after-${token}`)
          assert.isAbove(next, token)
          token = next
        }
      }
    })
)
