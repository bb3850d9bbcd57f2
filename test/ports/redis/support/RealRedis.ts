/**
 * A real Redis server for comparisons. It persists nothing, and stops when its scope closes.
 */
import { Context, Effect, Layer } from "effect"
import { directory } from "../../../cli/support/Directory.ts"
import { freePorts } from "../../../support/FreePorts.ts"
import { find, serve } from "../../../support/Process.ts"
import { open } from "./RawRedis.ts"

const program = find("redis-server") ?? ""

export const isInstalled = program !== ""

export class RealRedis extends Context.Service<RealRedis, {
  readonly port: number
}>()("test/server/redis/RealRedis") {
  static readonly layer = Layer.effect(
    RealRedis,
    Effect.gen(function*() {
      const [port = 0] = yield* freePorts(1)
      const isUp = Effect.scoped(
        Effect.flatMap(
          open({ port, host: "127.0.0.1" }),
          ({ ask }) => Effect.map(ask("PING"), (pong) => pong === "PONG")
        )
      )
      const flags = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"]
      yield* serve(program, [...flags, "--dir", yield* directory], isUp)
      return RealRedis.of({ port })
    })
  )
}
