/**
 * The `Transport` layer for tests and simulators. It runs the same handshakes, frames and keep-alives as TCP, over the
 * `MemoryNetwork`, which can inject faults.
 */
import { Effect, Layer } from "effect"
import type { LinkOptions } from "./Handshake.ts"
import { MemoryNetwork } from "./MemoryNetwork.ts"
import type { Versions } from "./Preamble.ts"
import { ourVersions } from "./ProtocolVersions.ts"
import { type Address, Transport } from "./Transport.ts"
import { openLinks } from "./TransportAssembly.ts"

interface Options {
  /** The address at which peers reach this node. Default: every address. */
  readonly listen?: Address
  readonly versions?: Versions
  /** The cluster keys. Keys are negotiated as over TCP, but nothing is encrypted. */
  readonly keys?: LinkOptions["keys"]
}

/** Nodes that share a `MemoryNetwork` reach each other by node ID, at their listen addresses. */
export const layer = (
  { keys, listen, versions = ourVersions }: Options = {}
): Layer.Layer<Transport, never, MemoryNetwork> =>
  Layer.effect(
    Transport,
    Effect.map(MemoryNetwork, (network) => ({
      open: (options) =>
        openLinks(network.medium(options.self, listen), { ...options, versions, ...(keys && { keys }) })
    }))
  )
