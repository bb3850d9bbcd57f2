/**
 * The interfaces under measurement, and the protocol of their drivers.
 *
 * A driver's last arguments are the leader's address and the number of workers. It prints one line when it is ready.
 * Each input line has an operation, a duration in milliseconds, and the name, value and token of each worker's target,
 * all separated by tabs. Each worker repeats the operation for that long, and at least once. The driver then prints its
 * observations as JSON, or `null` if it does not offer the operation. It exits if an operation fails.
 */
import { Effect, Schema } from "effect"
import * as Programs from "../lib/Programs.ts"
import { isInstalled, lineServer } from "../peers/System.ts"
import type { Operation, Target } from "./Features.ts"

export interface Leader {
  readonly url: string
  readonly rpc: string
  readonly redis: string
  readonly etcd: string
  /** The `bin/holdfast.js` of its release. */
  readonly launcher: string
}

const typescript = Programs.typescript("features/typescript/main.ts")

const interfaces = {
  http: [typescript, ({ url }) => ["http", url]],
  stream: [typescript, ({ url }) => ["stream", url]],
  rpc: [typescript, ({ rpc }) => ["library", rpc]],
  typescript: [typescript, ({ url }) => ["library", url]],
  go: [Programs.go("features/go", "holdfast"), ({ url }) => [url]],
  python: [Programs.python("features/driver.py"), ({ url }) => [url]],
  java: [Programs.java("features/Driver.java"), ({ url }) => [url]],
  redis: [typescript, ({ redis }) => ["redis", redis]],
  etcd: [Programs.go("features/go", "etcd"), ({ etcd }) => [etcd]],
  cli: [typescript, ({ launcher, rpc }) => ["cli", launcher, rpc]]
} satisfies Record<string, [Programs.Program, (leader: Leader) => ReadonlyArray<string>]>

export type InterfaceName = keyof typeof interfaces

export const interfaceNames = Object.keys(interfaces) as Array<InterfaceName>

const Observations = Schema.fromJsonString(Schema.NullOr(Schema.Array(Schema.Tuple([Schema.Int, Schema.Int]))))

/** Builds and starts the driver of an interface. Returns null if its toolchain is missing. */
export const startDriver = Effect.fnUntraced(function*(name: InterfaceName, leader: Leader, most: number) {
  // Each call of the command line starts a process, which occupies a core.
  const workers = name === "cli" ? Math.min(most, 2) : most
  const [program, argumentsFor] = interfaces[name]
  if (!(yield* isInstalled(program))) return null
  const [command, ...args] = yield* program.build("current")
  const ask = yield* lineServer(command!, [...args, ...argumentsFor(leader), `${workers}`])
  const run = (operation: Operation, millis: number, targets: ReadonlyArray<Target>) =>
    ask([operation, millis, ...targets.flatMap(({ name, token, value }) => [name, value, token])].join("\t")).pipe(
      Effect.flatMap(Schema.decodeEffect(Observations)),
      Effect.orDie
    )
  return { name, pid: ask.pid, workers, run }
})

export type Driver = NonNullable<Effect.Success<ReturnType<typeof startDriver>>>
