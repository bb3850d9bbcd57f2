/**
 * An empty Redis server on loopback, which stops when its scope closes.
 */
import { Context, Effect, Layer } from "effect"
import { freePorts } from "../FreePorts.ts"
import { runProgram, serve } from "../Process.ts"
import { tempDir } from "../TempDir.ts"

export const redisPrograms = ["redis-server", "redis-cli"]

interface Options {
  readonly program?: string
  /** More settings. By default, the server persists nothing. */
  readonly flags?: ReadonlyArray<string>
}

export const startRedis = Effect.fnUntraced(function*({ flags = [], program = "redis-server" }: Options = {}) {
  const [port = 0] = yield* freePorts(1)
  const command = (...args: ReadonlyArray<string>) =>
    Effect.map(runProgram("redis-cli", ["-p", `${port}`, ...args]), ({ stdout }) => stdout.trim())
  const args = ["--port", `${port}`, "--bind", "127.0.0.1", "--dir", yield* tempDir, "--save", "", ...flags]
  const isUp = Effect.map(command("PING"), (reply) => reply === "PONG")
  const { pid } = yield* serve(program, args, isUp, { stopSignal: "SIGKILL" })
  return { pid, port, command }
})

export class RedisServer extends Context.Service<RedisServer, {
  readonly port: number
  /** Runs one command and returns its reply. */
  readonly command: (...args: ReadonlyArray<string>) => Effect.Effect<string>
}>()("test/support/RedisServer") {
  static readonly layer = Layer.effect(RedisServer, startRedis())
}
