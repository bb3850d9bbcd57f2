/**
 * The services that `holdfast start` derives from its process, for a node that runs inside a test. A test overrides a
 * default by providing that service around this layer.
 */
import { type Context, Effect, Layer, Option } from "effect"
import { DefaultConnectionsMax, defaultConnectionsMin } from "../../src/net/ConnectionLimiter.ts"
import { CpuMillis } from "../../src/node/health/Measurements.ts"
import { RuntimeProbe } from "../../src/server/metrics/RuntimeProbe.ts"
import { FileStates, ReloadRequested } from "../../src/transport/keys/WatchedKeyFiles.ts"

export const orDefault = <I, S>(service: Context.Key<I, S>, fallback: () => NoInfer<S>): Layer.Layer<I> =>
  Layer.effect(service, Effect.map(Effect.serviceOption(service), Option.getOrElse(fallback)))

export const processDefaults = Layer.fresh(Layer.mergeAll(
  orDefault(CpuMillis, () => () => 0),
  orDefault(DefaultConnectionsMax, () => defaultConnectionsMin),
  orDefault(FileStates, () => new Map()),
  orDefault(ReloadRequested, () => Effect.never),
  orDefault(RuntimeProbe, () => () => null)
))
