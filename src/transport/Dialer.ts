/**
 * Maintains the outbound connection to one peer, and reconnects when it ends or fails. Retries use exponential backoff
 * with jitter, so that nodes rarely dial at the same moment. A repeated failure is logged only when its reason changes.
 */
import { Clock, Effect, Option, Random, Stream } from "effect"
import { isIP } from "node:net"
import { formatAddress, parseAddress } from "../config/PeerList.ts"
import { monotonicMillis } from "../time/Timer.ts"
import { ConnectionEnded, logEnded, type Medium, type OpenWire } from "./ByteTransport.ts"
import { Connection } from "./Connection.ts"
import { Frame, smallBodyBytesMax } from "./Frame.ts"
import { asDialer, type HandshakeResult, type LinkOptions, unexpectedFrame, withHandshakeTimeout } from "./Handshake.ts"
import type { Peer, PeerAddress } from "./Peer.ts"
import type { Address } from "./Transport.ts"

const backoffMillisMin = 20
const backoffMillisMax = 500

/** Returns the addresses at which other peers reach this peer. */
type SharedAddresses = () => ReadonlyArray<Address>

export const keepDialing = Effect.fnUntraced(function*(
  medium: Medium,
  peer: Peer,
  shared: SharedAddresses,
  options: LinkOptions
): Effect.fn.Return<never> {
  const clock = yield* Clock.Clock
  let backoffMillis = backoffMillisMin
  while (true) {
    // The backoff counts from the start of a failed attempt, so the next dial follows a timeout immediately.
    let backoffFrom = monotonicMillis(clock)
    peer.hasDialedIn.closeUnsafe()
    if (yield* connectToAny(medium, peer, shared, options)) {
      // An inbound connection from the link that just ended does not show that the peer is reachable now.
      peer.hasDialedIn.closeUnsafe()
      backoffMillis = backoffMillisMin
      backoffFrom = monotonicMillis(clock)
    }
    const pauseMillis = backoffMillis * (yield* Random.nextBetween(0.5, 1)) - (monotonicMillis(clock) - backoffFrom)
    if (pauseMillis > 0) yield* Effect.raceFirst(peer.hasDialedIn.await, Effect.sleep(pauseMillis))
    backoffMillis = Math.min(2 * backoffMillis, backoffMillisMax)
  }
})

/** Tries each of the peer's addresses. Returns true once an established connection ends, or false if all dials fail. */
const connectToAny = Effect.fnUntraced(
  function*(medium: Medium, peer: Peer, shared: SharedAddresses, options: LinkOptions) {
    const tried = new Set<string>()
    while (true) {
      // A dial can take a second, during which further addresses may become known.
      const observed = [...sourceAddressOf(peer), ...shared()].map(asObserved)
      const target = [...peer.addresses.candidates, ...observed].find(({ address }) =>
        !tried.has(formatAddress(address))
      )
      if (target === undefined) return false
      if (yield* connect(medium, peer, target, options)) return true
      tried.add(formatAddress(target.address))
    }
  }
)

const asObserved = (address: Address): PeerAddress => ({ address, source: "observed" })

/**
 * The source IP address of the peer's inbound connection, with its announced port. DNS caches keep the old address of a
 * peer that has moved. Empty unless the peer has been admitted and announces a host name.
 */
const sourceAddressOf = (peer: Peer): ReadonlyArray<Address> => {
  const inbound = peer.remoteProcess("inbound")
  if (inbound === null) return []
  const announced = Option.getOrNull(parseAddress(inbound.hello.raft))
  const remote = Option.getOrNull(parseAddress(inbound.connection.remote))
  if (announced === null || remote === null || isIP(announced.host) !== 0) return []
  return [{ host: remote.host, port: announced.port }]
}

const connect = Effect.fnUntraced(
  function*(medium: Medium, peer: Peer, target: PeerAddress, options: LinkOptions) {
    const connection = yield* Connection.open(withConnectTimeout(yield* medium.dial(peer.id, target.address), options))
    const isObserved = target.source === "observed"
    const handshake = yield* withHandshakeTimeout(asDialer(connection, options, peer.id, isObserved), options)
    peer.addresses.markReached(target)
    yield* Effect.forkScoped(Effect.delay(warnUnlessLinked(peer, options), options.timeouts.handshakeMillis))
    yield* Effect.forkScoped(connection.keepAlive(options.timeouts.idleMillis))
    yield* serve(peer, connection, handshake)
    return true
  },
  Effect.scoped,
  (effect, _, peer, target) =>
    Effect.catchTags(effect, {
      ConnectionEnded: (ended) => Effect.as(logUnreachable(peer, target, ended), false),
      // An unrelated node may listen at an observed address. Its rejections must not stop this node.
      HandshakeRejected: (rejected) =>
        Effect.as(
          target.source === "observed" ? Effect.void : peer.reportRejection(rejected, annotationsOf(target)),
          false
        )
    }),
  // A bug that one connection triggers must not stop the dialer.
  Effect.catchDefect((defect) => Effect.as(Effect.logError("Internal error while dialing a peer", defect), false))
)

export const withConnectTimeout = (openWire: OpenWire, { timeouts }: Pick<LinkOptions, "timeouts">): OpenWire =>
  Effect.timeoutOrElse(openWire, {
    duration: timeouts.connectMillis,
    orElse: () => Effect.fail(new ConnectionEnded({ reason: "unreachable", code: "timed out" }))
  })

/** Runs an outbound connection. The peer sends at most keep-alives here, but reading detects a close promptly. */
const serve = Effect.fnUntraced(function*(peer: Peer, connection: Connection, handshake: HandshakeResult) {
  peer.attach("outbound", connection, handshake, () => connection.send(Frame.Ready()))
  const ended = yield* connection.untilEnded(
    Stream.runForEach(
      connection.frames(smallBodyBytesMax),
      (frame) => frame._tag === "KeepAlive" ? Effect.void : Effect.fail(unexpectedFrame)
    )
  )
  peer.detach("outbound", connection, ended)
  yield* logEnded(ended, { peer: peer.id, remote: connection.remote })
})

const logUnreachable = (peer: Peer, target: PeerAddress, ended: ConnectionEnded): Effect.Effect<void> => {
  const log = ended.isViolation
    ? Effect.logWarning("Cannot connect to a peer: protocol violation")
    : Effect.logInfo("Cannot reach a peer")
  const annotations = { peer: peer.id, ...annotationsOf(target), reason: ended.message }
  return peer.warnings.logOnce(`dial ${annotations.address}`, ended.message, Effect.annotateLogs(log, annotations))
}

/** Warns if a peer has admitted this node but has not dialed back. The peer is probably using a wrong address. */
const warnUnlessLinked = (peer: Peer, { hello }: LinkOptions): Effect.Effect<void> =>
  Effect.flatMap(hello, ({ raft: address }) => {
    if (peer.link !== null) return Effect.void
    const log = Effect.logWarning("A peer cannot reach this node at its announced address")
    const annotations = { peer: peer.id, address, source: sources.announced }
    return peer.warnings.logOnce("no dial-back", address, Effect.annotateLogs(log, annotations))
  })

/** Returns log annotations with the address and its source, which shows the operator where to correct the address. */
const annotationsOf = ({ address, source }: PeerAddress) => ({
  address: formatAddress(address),
  source: sources[source]
})

const sources: Record<PeerAddress["source"], string> = {
  announced: "announced by that node: its own entry in `peers`, or else its `host` and `raftPort`",
  configured: "this node's `peers`, or else the member list",
  observed: "the source address of that node's connection to this node, or the address at which a peer reaches it"
}
