/** An election's observer while the cluster has no Raft leader. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { NoLeader } from "../../../src/api/Problems.ts"
import { acquire, observe } from "../../../src/ports/etcd/LockAndElectionServices.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"

it.effect("Observe retries every 500 ms while reads fail for lack of a Raft leader, and then reports the winner", () =>
  Effect.gen(function*() {
    const { context, lease } = yield* memoryPort
    const name = Buffer.from("election")
    yield* acquire(context, client, { name, lease: yield* lease, value: Buffer.from("ann") })
    let hasLeader = false
    const locks: Locks["Service"] = {
      ...context.locks,
      readKeys: (txn) => hasLeader ? context.locks.readKeys(txn) : Effect.fail(new NoLeader({}))
    }
    const values: Array<string> = []
    yield* Effect.forkChild(
      observe({ ...context, locks }, client, name, ({ kv }) => Effect.sync(() => void values.push(String(kv!.value))))
    )
    yield* TestClock.adjust(1_499)
    hasLeader = true
    assert.isEmpty(values)
    yield* TestClock.adjust(1)
    assert.deepStrictEqual(values, ["ann"])
  }).pipe(Effect.provide(memoryCluster)))
