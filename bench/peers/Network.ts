/**
 * The network between the servers and clients of a comparison: plain loopback, or loopback with a fixed round-trip
 * time. Servers always bind to 127.0.0.1. With a delay, they advertise 127.0.0.2, where a relay process listens on the
 * same ports, so every connection passes through the relay exactly once. The relay needs neither root nor netem.
 */
import { Effect, type Scope } from "effect"
import * as Child from "../lib/Child.ts"

export interface Network {
  /** The address at which peers and clients reach a server. */
  readonly host: string
  /** Makes these ports of `bindHost` reachable at `host`. */
  readonly expose: (ports: ReadonlyArray<number>) => Effect.Effect<void>
}

export const bindHost = "127.0.0.1"

const relayHost = "127.0.0.2"

export const make = Effect.fnUntraced(
  function*(roundTripMillis: number): Effect.fn.Return<Network, never, Scope.Scope> {
    if (roundTripMillis === 0) return { host: bindHost, expose: () => Effect.void }
    const args = [relayHost, bindHost, `${roundTripMillis / 2}`]
    const relay = yield* Child.make(new URL("relay/main.ts", import.meta.url), args)
    return { host: relayHost, expose: (ports) => Effect.asVoid(relay.ask(ports)) }
  }
)
