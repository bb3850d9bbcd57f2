/**
 * An Effect service whose method never runs concurrently, across any number of processes, because it is wrapped in
 * `withLock`. If the lock is lost, the effect is interrupted. It sends the fencing token with its writes.
 */
import { Console, Context, Effect, Layer } from "effect"
import { CurrentLock, LockClient, type LockLost } from "holdfast"

class Reports extends Context.Service<Reports, {
  readonly publish: (day: string) => Effect.Effect<void, PublishError>
}>()("example/Reports") {
  static readonly layer = Layer.effect(
    Reports,
    Effect.gen(function*() {
      const locks = yield* LockClient
      return Reports.of({
        publish: (day) => write(day).pipe(locks.withLock(`reports/${day}`, { wait: "30 seconds" }))
      })
    })
  )
}

/** Every error of the client or the work has its name in `_tag`. `LockLost` means that the work was interrupted. */
type PublishError = Effect.Error<ReturnType<LockClient["Service"]["acquire"]>> | LockLost

const name = process.argv[2] ?? "publisher"

const write = Effect.fn("write")(function*(day: string) {
  const token = yield* (yield* CurrentLock).token
  yield* Console.log(`${name} is publishing ${day} with token ${token}`)
  yield* Effect.sleep("300 millis")
  yield* Console.log(`${name} has published ${day}`)
})

const nodes = (process.env["HOLDFAST_NODES"] ?? "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083").split(",")

const program = Effect.gen(function*() {
  const reports = yield* Reports
  yield* reports.publish("2026-01-31")
})

await Effect.runPromise(program.pipe(
  Effect.provide(Layer.provide(Reports.layer, LockClient.layerRpc({ nodes, label: name })))
))
