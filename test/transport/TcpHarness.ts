/**
 * The transport harness for loopback sockets. Its clock is slowed down by a constant factor, so that a stall on a busy
 * machine does not trigger a keep-alive timeout.
 *
 * Each direction between two nodes passes through a relay that can inject faults. The relays bind their ports first, so
 * no other process can take them.
 */
import { assert } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Layer, Logger, type Scope } from "effect"
import type { ClusterKey } from "../../src/net/ClusterKeyFile.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import type { Address, TransportError } from "../../src/transport/Transport.ts"
import * as TransportTcp from "../../src/transport/TransportTcp.ts"
import type { Harness, VersionsOf } from "../support/contract/transport/Harness.ts"
import { listenPaused } from "../support/Listener.ts"
import { makeRelay, type Relay } from "../support/Relay.ts"
import { openNode, type TestNode } from "./Node.ts"

export const host = "127.0.0.1"

const ids = ["n1", "n2", "n3"].map((id) => NodeId.make(id))

/** The relay through which one node dials another. */
type Relays = ReadonlyMap<NodeId, ReadonlyMap<NodeId, Relay>>

/** Each node offers its own range of protocol versions. All nodes have the same keys. */
export const tcpHarnessOf = Effect.fnUntraced(function*(
  versionsOf: VersionsOf,
  keys: ReadonlyArray<ClusterKey> = []
): Effect.fn.Return<Harness, never, Scope.Scope> {
  const relays = yield* makeRelays
  // A relay without a target closes every connection.
  const nowhere = { host, port: (yield* makeRelay).port }
  const between = (from: NodeId, to: NodeId): Relay => relays.get(from)!.get(to)!
  let stores = 0
  const addressOf = (from: NodeId, to: NodeId) => ({ host, port: between(from, to).port })
  return {
    open: (id, named = ids.filter((other) => other !== id), announces = "nothing") =>
      open(id, new Map(named.map((to) => [to, addressOf(id, to)])), relays, `store-${++stores}`, {
        versions: versionsOf(id),
        keys: Effect.succeed(keys),
        announced: (listen) => announces === "itself" ? listen : announces === "nowhere" ? nowhere : undefined
      }),
    address: addressOf,
    nowhere,
    partition: (a, b) => Effect.sync(() => [between(a, b), between(b, a)].forEach((relay) => relay.cut())),
    hold: (from, to) =>
      Effect.sync(() => {
        between(from, to).hold("onward")
        between(to, from).hold("back")
      }),
    repair: (a, b) => Effect.sync(() => [between(a, b), between(b, a)].forEach((relay) => relay.heal())),
    pass: (time) => Effect.provideService(Effect.sleep(time), Clock.Clock, slow),
    until: (effect) => Effect.timeoutOrElse(effect, { duration: "60 seconds", orElse: () => assert.fail("timed out") })
  }
})

const slowness = 3

/** The nodes' clock. The transport uses only `sleep`. */
const slow: Clock.Clock = ((clock) =>
  Object.assign(Object.create(clock), {
    sleep: (time: Duration.Duration) => clock.sleep(Duration.times(time, slowness))
  }))(Context.get(Context.empty(), Clock.Clock))

const makeRelays = Effect.gen(function*() {
  const relays = new Map<NodeId, Map<NodeId, Relay>>()
  for (const from of ids) {
    const onward = new Map<NodeId, Relay>()
    for (const to of ids) if (to !== from) onward.set(to, yield* makeRelay)
    relays.set(from, onward)
  }
  return relays
})

/** Opens a node on a free port, and points its peers' relays at that port. */
const open = Effect.fnUntraced(function*(
  id: NodeId,
  peers: ReadonlyMap<NodeId, Address>,
  relays: Relays,
  storeId: string,
  { announced, ...config }: Pick<TransportTcp.Config, "keys" | "versions"> & {
    readonly announced: (listen: Address) => Address | undefined
  }
) {
  const [node, port] = yield* onFreePort((port) => {
    const listen = { host, port }
    return Effect.provide(openNode(id, peers, storeId, announced(listen)), [
      TransportTcp.layer({ listen, ...config }),
      Logger.layer([]),
      Layer.succeed(Clock.Clock, slow)
    ])
  })
  for (const others of relays.values()) {
    const relay = others.get(id)
    if (relay !== undefined) relay.target = port
  }
  return node
})

/** Retries with another port if a different process takes the free port first. */
export const onFreePort = <R>(
  use: (port: number) => Effect.Effect<TestNode, TransportError, R>
): Effect.Effect<readonly [TestNode, number], TransportError, R> =>
  freePort.pipe(
    Effect.flatMap((port) => Effect.map(use(port), (node) => [node, port] as const)),
    Effect.retry({ times: 5, while: ({ message }) => message.includes("the port is in use") })
  ) as never

/** A port that was free a moment ago. */
export const freePort: Effect.Effect<number> = Effect.scoped(Effect.map(listenPaused(), ({ port }) => port))
