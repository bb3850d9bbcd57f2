/**
 * A program that holds a lock through the client library, with the shortest TTL so that it renews most often. Its
 * argument is a node address. It acquires the lock when it receives a message, and then replies.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect } from "effect"
import { once } from "node:events"
import { LockClient } from "../../../src/index.ts"

const say = (word: string) => Effect.sync(() => process.send?.(word))

const holder = Effect.gen(function*() {
  const locks = yield* LockClient
  yield* say("ready")
  yield* Effect.promise(() => once(process, "message"))
  yield* locks.acquire("way")
  yield* say("holds")
  yield* Effect.never
})

holder.pipe(
  Effect.scoped,
  Effect.provide(LockClient.layerRpc({ nodes: [process.argv[2] ?? ""], ttl: "1 second" })),
  NodeRuntime.runMain
)
