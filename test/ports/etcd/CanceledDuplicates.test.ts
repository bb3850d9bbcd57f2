/** A canceled request must not end a grant that its client has already received through another request. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { acquire } from "../../../src/ports/etcd/LockAndElectionServices.ts"
import { Locks, makeLocks } from "../../../src/server/locks/Locks.ts"
import { client, memoryCluster, memoryPort } from "./support/MemoryPort.ts"
import { enqueueRequest } from "./support/Mutex.ts"

it.effect.each(["Txn", "Lock"])(
  "a holder keeps its lock when a duplicate %s is canceled between its commit and its reply",
  (method) =>
    Effect.gen(function*() {
      const real = yield* Locks
      const replyDropped = Latch.makeUnsafe(true)
      const locks = makeLocks({
        ...real,
        // While the latch is closed, the next reply is dropped.
        perform: (operation, inSession, settle) =>
          real.perform(operation, inSession, (result) => replyDropped.openUnsafe() || settle(result))
      })
      const port = yield* Effect.provideService(memoryPort, Locks, locks)
      const request = { name: Buffer.from("kept"), lease: yield* port.lease }
      const { token } = yield* acquire(port.context, client, request)
      replyDropped.closeUnsafe()
      const duplicate = yield* Effect.forkChild(
        method === "Txn"
          ? Effect.asVoid(port.txn(enqueueRequest("kept", request.lease)))
          : Effect.asVoid(acquire(port.context, client, request))
      )
      yield* replyDropped.await
      assert.isUndefined(duplicate.pollUnsafe())
      yield* Fiber.interrupt(duplicate)
      const holders = yield* real.holders("kept", "linearizable")
      assert.deepStrictEqual(holders.map((holder) => BigInt(holder.token)), [token])
    }).pipe(Effect.provide(memoryCluster))
)
