/**
 * The load generator process: one client of the given nodes that runs each load requested over its IPC channel.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Queue } from "effect"
import { credentialsFromEnv } from "../../../src/cli/requests/CliCredentials.ts"
import { engineOf } from "../../../src/client/ClientOptions.ts"
import { Client } from "../../../src/client/engine/Client.ts"
import { CurrentCredentials } from "../../../src/client/transport/Credentials.ts"
import type { LoadSpec } from "../Workload.ts"
import * as ClosedLoop from "./ClosedLoop.ts"

const program = Effect.gen(function*() {
  const client = yield* Client
  const requests = yield* Queue.unbounded<LoadSpec>()
  process.on("message", (request: LoadSpec) => Queue.offerUnsafe(requests, request))
  process.send?.("ready")
  while (true) {
    const request = yield* Queue.take(requests)
    const figures = yield* ClosedLoop.run(client, request)
    process.send?.(figures)
  }
})

program.pipe(
  Effect.provide(engineOf({ nodes: process.argv.slice(2), label: "bench" })),
  Effect.provideService(CurrentCredentials, credentialsFromEnv(process.env)),
  NodeRuntime.runMain
)
