/** Works only while this instance is the leader. After SIGTERM, it interrupts its work and then resigns. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect } from "effect"
import { CurrentLock, LockClient } from "holdfast"

/** Each term has its own scope, whose finalizers run before the lock is released. */
const term = Effect.gen(function*() {
  const lock = yield* CurrentLock
  yield* Effect.addFinalizer(() => Console.log("no longer the leader"))
  yield* Console.log(`elected with token ${yield* lock.token}`)
  while (true) {
    yield* Effect.sleep("100 millis") // Your work goes here. Make a promise that cannot be canceled uninterruptible.
    yield* lock.assertHeld
  }
}).pipe(Effect.scoped)

const program = Effect.gen(function*() {
  const locks = yield* LockClient
  return yield* locks.elect("elections/scheduler", { ttl: "10 seconds", value: process.argv[2] ?? "" }).lead(term)
})

const LocksLive = LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
program.pipe(Effect.provide(LocksLive), NodeRuntime.runMain)
