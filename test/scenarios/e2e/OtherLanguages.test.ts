/** The Python sample in `examples/other-languages`, against three real processes. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { acquire, show, tokensOf } from "../../support/Locks.ts"
import { makePartitionProxy, startClient } from "../../support/OtherLanguages.ts"
import { canRunPart } from "../../support/Prerequisite.ts"
import { TestCluster } from "../../support/TestCluster.ts"

layer(TestCluster.layerWithLongTimeouts(3), { excludeTestServices: true, timeout: 90_000 })(
  "A cluster of three processes",
  (it) => {
    it.effect(
      "the Python sample acquires a lock, and stops when no node responds",
      () =>
        Effect.gen(function*() {
          if (!canRunPart("the sample client in Python", "python3")) return
          const { leader } = yield* (yield* TestCluster).healed
          const brief = yield* startClient(leader.httpPort, "sample", 1)
          yield* brief.untilPrints("is done")
          assert.strictEqual(yield* brief.code, 0)
          assert.deepStrictEqual(tokensOf(yield* show(leader, "sample")), [])

          const node = yield* makePartitionProxy(leader.httpPort)
          const long = yield* startClient(node.port, "sample", 10_000)
          yield* long.untilPrints("has the lock, with token")
          yield* node.renewed
          yield* node.cut
          yield* long.untilPrints("has lost the lock, and stops")
          assert.strictEqual(yield* long.code, 1)
          // The cluster still grants the lock to the next client.
          assert.strictEqual((yield* acquire(leader, "sample", { ttlMs: 1_000, waitMs: 20_000 })).status, 200)
        }),
      180_000
    )
  }
)
