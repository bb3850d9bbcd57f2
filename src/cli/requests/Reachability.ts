/**
 * Checks that a node is reachable, so that a command fails instead of waiting for the cluster to come back.
 */
import { Effect, Latch, Layer, Option } from "effect"
import type { HostAndPort } from "../../api/Address.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import { statusOf } from "../../client/AdminClient.ts"
import { type NoAnswer, NoNodeAnswers, unreachableError } from "../../client/ClientErrors.ts"
import { ClientTransport } from "../../client/transport/ClientTransport.ts"
import { warn } from "../output/Print.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { monotonicMillis } from "./Failover.ts"

/** Probes all nodes. Fails with each node's error if none responds. */
export const requireReachable = (
  nodes: ReadonlyArray<HostAndPort>
): Effect.Effect<void, NoNodeAnswers | NotAllowed> => {
  const failures: Array<NoAnswer> = []
  const probes = nodes.map((node) =>
    Effect.tapError(statusOf(node), (noAnswer) => Effect.sync(() => failures.push(noAnswer)))
  )
  return Effect.asVoid(Effect.mapError(Effect.raceAll(probes), () => unreachableError(failures)))
}

const retryMillis = 500

/** Retries the first connection for the time of an explicit `--wait`, so that a job can start before its cluster. */
export const awaitCluster = Effect.fnUntraced(function*<A, E, R>(
  connect: Effect.Effect<A, E, R>,
  wait: Option.Option<number>
) {
  const until = (yield* monotonicMillis) + Option.getOrElse(wait, () => 0)
  for (let isFirst = true;; isFirst = false) {
    const result = yield* Effect.result(connect)
    const left = until - (yield* monotonicMillis)
    if (result._tag === "Success" || !(result.failure instanceof NoNodeAnswers) || left <= 0) {
      return yield* Effect.fromResult(result)
    }
    // A short wait needs no progress message, because its error follows soon.
    if (isFirst && left > 2 * retryMillis) yield* warn(escapeForTerminal(`waiting: ${result.failure.message}`))
    yield* Effect.sleep(Math.min(retryMillis, left))
  }
})

/** How long a client's first dial may take before the nodes are probed. */
const probeDelayMillis = 500

/**
 * Observes the dials of a client. Its first connection proves that a node is reachable, so `reached` runs `probe` only
 * if a dial fails or is slow.
 */
export const observeDials = <E>(transport: Layer.Layer<ClientTransport>, probe: Effect.Effect<void, E>) => {
  const [connected, failed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const observed = Effect.map(ClientTransport, (inner): ClientTransport["Service"] => ({
    ...inner,
    connect: (...args) => inner.connect(...args).pipe(Effect.tap(connected.open), Effect.tapError(() => failed.open))
  }))
  const probeIfInDoubt = Effect.andThen(Effect.timeoutOption(failed.await, probeDelayMillis), probe)
  return {
    transport: Layer.provide(Layer.effect(ClientTransport, observed), transport),
    reached: Effect.raceFirst(connected.await, probeIfInDoubt)
  }
}
