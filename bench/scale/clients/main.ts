/**
 * The client process of the reconnect storm. It runs many independent clients, each with one connection, one session
 * and one lock.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Context, Effect, Layer, Logger, Queue, type Scope } from "effect"
import tls from "node:tls"
import { requestOf } from "../../../src/cli/bench/Load.ts"
import { credentialsFromEnv } from "../../../src/cli/requests/CliCredentials.ts"
import { engineOf } from "../../../src/client/ClientOptions.ts"
import { Client } from "../../../src/client/engine/Client.ts"
import type { HeldLock } from "../../../src/client/engine/HeldLock.ts"
import { CurrentCredentials } from "../../../src/client/transport/Credentials.ts"
import type { ConnectTimes, RunRequest } from "../ReconnectStorm.ts"

// Real clients have their own machines. These share CPUs with the nodes, so they use the cheapest TLS 1.3 key exchange.
tls.DEFAULT_ECDH_CURVE = "X25519"

const nodes = process.argv.slice(2)

/** Retries until the client holds the lock, regardless of connection failures. */
const acquired = (client: Client["Service"], name: string): Effect.Effect<HeldLock> =>
  Effect.callback<HeldLock>((resume) => {
    const ask = (): void =>
      void client.begin(requestOf(name, client.ttlMillis), {
        granted: (lock) => resume(Effect.succeed(lock)),
        rejected: () => void setTimeout(ask, pauseMillis)
      })
    ask()
  })

const pauseMillis = 100

const join = Effect.fnUntraced(function*(at: number) {
  const layer = Layer.fresh(engineOf({ nodes, label: `client ${at}` }))
  const client = Context.get(yield* Layer.build(layer), Client)
  return { client, lock: yield* acquired(client, `crowd/${at}`) }
}, Effect.orDie)

const timed = Effect.fnUntraced(
  function*<R>(arrivals: ReadonlyArray<Effect.Effect<unknown, never, R>>, concurrency: number) {
    const [since, cpu] = [performance.now(), process.cpuUsage()]
    const times = yield* Effect.forEach(
      arrivals,
      (arrival) => Effect.map(arrival, () => performance.now() - since),
      { concurrency }
    )
    const { system, user } = process.cpuUsage(cpu)
    const inOrder = times.toSorted((a, b) => a - b)
    const at = (share: number) => inOrder[Math.ceil(share * inOrder.length) - 1] ?? Number.NaN
    return { halfMillis: at(0.5), mostMillis: at(0.99), allMillis: at(1), cpuMillis: (system + user) / 1000 }
  }
)

const program = Effect.gen(function*() {
  const requests = yield* Queue.unbounded<RunRequest>()
  process.on("message", (request: RunRequest) => Queue.offerUnsafe(requests, request))
  process.send?.("ready")
  const connected: Array<Effect.Success<ReturnType<typeof join>>> = []
  while (true) {
    const { clients } = yield* Queue.take(requests)
    const isReconnect = connected.length > 0
    const arrivals: ReadonlyArray<Effect.Effect<unknown, never, Scope.Scope>> = isReconnect
      ? connected.map(({ client }, at) => acquired(client, `back/${at}`))
      : Array.from({ length: clients }, (_, at) => Effect.map(join(at), (one) => void connected.push(one)))
    // The initial connections have bounded concurrency. After the failover, all clients reconnect at once.
    const times = yield* timed(arrivals, isReconnect ? Infinity : joining)
    const lost = connected.filter(({ lock }) => lock.state === "lost").length
    process.send?.({ ...times, lost } satisfies ConnectTimes)
  }
})

const joining = 8

program.pipe(
  Effect.scoped,
  Effect.provideService(CurrentCredentials, credentialsFromEnv(process.env)),
  // Otherwise every client would log that no node responds.
  Effect.provide(Logger.layer([])),
  NodeRuntime.runMain
)
