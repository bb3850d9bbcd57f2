/** Exports tables on at most two hosts at a time. After SIGTERM, it keeps its permit until its work has stopped. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Context, Effect, Layer } from "effect"
import { CurrentLock, LockClient } from "holdfast"

const exportTable = Effect.fn("exportTable")(function*(table: string) {
  const permit = yield* CurrentLock
  yield* Console.log(`exporting ${table}`)
  yield* Effect.sleep("1 second") // Your work goes here. Make a promise that cannot be canceled uninterruptible.
  yield* permit.assertHeld
})

/** The service takes the permit, so that no caller can bypass the limit. */
class Exporter extends Context.Service<Exporter>()("app/Exporter", {
  make: Effect.gen(function*() {
    const locks = yield* LockClient
    const withPermit = locks.withLock("exports", { permits: 2, ttl: "30 seconds", wait: "10 minutes" })
    return { run: (tables: ReadonlyArray<string>) => withPermit(Effect.forEach(tables, exportTable)) }
  })
}) {
  static readonly layer = Layer.effect(this, this.make)
}

const program = Exporter.use((exporter) => exporter.run(process.argv.slice(2)))

const LocksLive = LockClient.layerRpc({ nodes: ["127.0.0.1:7081", "127.0.0.1:7082", "127.0.0.1:7083"] })
program.pipe(Effect.provide(Layer.provide(Exporter.layer, LocksLive)), NodeRuntime.runMain)
