/**
 * The handshake on a new peer connection. It negotiates the protocol version and encryption, and each side admits or
 * rejects the other.
 *
 *     dialer     preamble   Keys  Hello              Ready | Refusal
 *     acceptor            preamble  Keys   Hello | Refusal
 *
 * If both sides have a common cluster key, TLS starts right after `Keys`. Both sides negotiate from the same two
 * offers, so they reach the same result. The dialer sends the last frame, so a node that receives a message knows that
 * the sender considers this direction established.
 */
import { Data, Effect, Struct } from "effect"
import { oldestSupportedRelease } from "../data/Releases.ts"
import type { ClusterKey } from "../net/ClusterKeyFile.ts"
import type { NodeId } from "../raft/Membership.ts"
import { ConnectionEnded, type Side } from "./ByteTransport.ts"
import type { Connection } from "./Connection.ts"
import { Frame, smallBodyBytesMax } from "./Frame.ts"
import type { KeyOffer } from "./FrameBodies.ts"
import { agree, encodePreamble, formatVersions, type Versions } from "./Preamble.ts"
import type { Hello, OpenOptions, Refusal } from "./Transport.ts"

export interface LinkOptions extends OpenOptions {
  /** The protocol versions that this node supports. */
  readonly versions: Versions
  /** The current cluster keys, the newest first. Without a key, connections are not encrypted. */
  readonly keys?: Effect.Effect<ReadonlyArray<ClusterKey>>
}

export type LocalNode = Pick<LinkOptions, "admit" | "hello" | "keys" | "needsKey" | "versions">

export interface HandshakeResult {
  /** The remote node's hello. */
  readonly hello: Hello
  /** The agreed protocol version. */
  readonly version: number
}

export class HandshakeRejected extends Data.TaggedError("HandshakeRejected")<{
  readonly by: "peer" | "us"
  /** The remote node's ID, or null if it is not known yet. */
  readonly peer: NodeId | null
  readonly refusal: Refusal
  /** Set if the node that was dialed has sent the rejection, after it authenticated with the cluster key. */
  readonly isAuthentic?: true
}> {}

type Handshake = Effect.fn.Return<HandshakeResult, ConnectionEnded | HandshakeRejected>

/**
 * Runs the dialer's side of the handshake. The caller completes the handshake by sending `Ready`. No rejection is sent
 * to an address that was only observed, because it could stop an unrelated node that has the same name.
 */
export const asDialer = Effect.fnUntraced(function*(
  connection: Connection,
  local: LocalNode,
  peer: NodeId,
  isObserved: boolean = false
): Handshake {
  const offer = yield* offerOf(local)
  connection.write(encodePreamble(local.versions))
  const theirs = yield* connection.readPreamble()
  const version = agree(local.versions, theirs)
  if (version === null) {
    return yield* new HandshakeRejected({ by: "peer", peer, refusal: versionMismatch(local.versions, theirs) })
  }
  yield* negotiateTls(connection, local, offer, "dialer", peer)
  sendHello(connection, version, yield* local.hello)
  const hello = yield* readHello(connection, peer)
  const refusal = hello.nodeId === peer ? yield* local.admit(hello) : wrongNode(peer, hello)
  if (refusal === null) return { hello, version }
  if (isObserved) return yield* new HandshakeRejected({ by: "us", peer, refusal })
  return yield* reject(connection, version, peer, refusal)
})

/** Runs the acceptor's side of the handshake, and returns when the dialer has sent `Ready`. */
export const asAcceptor = Effect.fnUntraced(function*(connection: Connection, local: LocalNode): Handshake {
  const theirs = yield* connection.readPreamble()
  const offer = yield* offerOf(local)
  connection.write(encodePreamble(local.versions))
  const version = agree(local.versions, theirs)
  if (version === null) {
    return yield* new HandshakeRejected({ by: "us", peer: null, refusal: versionMismatch(local.versions, theirs) })
  }
  yield* negotiateTls(connection, local, offer, "acceptor", null)
  const hello = yield* readHello(connection, null)
  const refusal = yield* local.admit(hello)
  if (refusal !== null) return yield* reject(connection, version, hello.nodeId, refusal)
  sendHello(connection, version, yield* local.hello)
  const last = yield* connection.readFrame(smallBodyBytesMax)
  if (last._tag === "Refusal") {
    return yield* new HandshakeRejected({ by: "peer", peer: hello.nodeId, refusal: last.refusal })
  }
  if (last._tag !== "Ready") return yield* unexpectedFrame
  return { hello, version }
})

/** Applies the handshake timeout, so that an idle connection cannot occupy a handshake slot for long. */
export const withHandshakeTimeout = <A, E>(
  handshake: Effect.Effect<A, E>,
  { timeouts }: Pick<LinkOptions, "timeouts">
): Effect.Effect<A, E | ConnectionEnded> =>
  Effect.timeoutOrElse(handshake, {
    duration: timeouts.handshakeMillis,
    orElse: () => Effect.fail(new ConnectionEnded({ reason: "handshake-timeout" }))
  })

export const unexpectedFrame = new ConnectionEnded({ reason: "unexpected-frame" })

const readHello = Effect.fnUntraced(function*(connection: Connection, peer: NodeId | null) {
  const frame = yield* connection.readFrame(smallBodyBytesMax)
  if (frame._tag === "Hello") return frame.hello
  // A rejection responds to a hello, and so far only the dialer has sent one.
  if (frame._tag !== "Refusal" || peer === null) return yield* unexpectedFrame
  const { refusal } = frame
  return yield* new HandshakeRejected({ by: "peer", peer, refusal, ...connection.isEncrypted && { isAuthentic: true } })
})

const sendHello = (connection: Connection, version: number, hello: Hello): void =>
  connection.send(Frame.Hello({ hello: version < 9 ? Struct.omit(hello, ["rejectsGuests"]) : hello }))

const reject = (
  connection: Connection,
  version: number,
  peer: NodeId,
  refusal: Refusal
): Effect.Effect<never, HandshakeRejected> => {
  connection.send(Frame.Refusal({ refusal: version < 9 ? Struct.omit(refusal, ["cluster"]) : refusal }))
  return Effect.fail(new HandshakeRejected({ by: "us", peer, refusal }))
}

const wrongNode = (dialed: NodeId, hello: Hello): Refusal => ({
  reason: "wrong-node",
  message: `${hello.nodeId} responded at the address of ${dialed}`
})

/** The cluster keys that this node offers in the handshake. */
interface Offer {
  readonly keys: ReadonlyArray<ClusterKey>
  /**
   * Whether the peer must have the cluster key. True if this node requires authentication. Also true on a node that
   * has a key and an empty log, because that node would otherwise accept the log of any cluster.
   */
  readonly isStrict: boolean
}

const offerOf = Effect.fnUntraced(function*({ hello, keys, needsKey }: LocalNode): Effect.fn.Return<Offer> {
  const current = keys === undefined ? [] : yield* keys
  const isStrict = keys !== undefined && (needsKey() || (current.length > 0 && (yield* hello).lastIndex === 0))
  return { keys: current, isStrict }
})

/** Builds the rejection for incompatible versions locally, because the nodes cannot exchange a `Refusal` frame. */
const versionMismatch = (ours: Versions, theirs: Versions): Refusal => {
  const remedy = theirs.newest < ours.oldest
    ? `Upgrade the peer, which is older than ${oldestSupportedRelease.name}, the oldest supported release`
    : "Upgrade this node, whose release the peer no longer supports"
  const ranges = `the peer supports ${formatVersions(theirs)}, this node ${formatVersions(ours)}`
  return { reason: "version", message: `no common protocol version: ${ranges}. ${remedy}` }
}

/** Exchanges key fingerprints with the peer, and starts TLS if both nodes have a key in common. */
const negotiateTls = Effect.fnUntraced(function*(
  connection: Connection,
  local: LocalNode,
  ours: Offer,
  side: Side,
  peer: NodeId | null
) {
  connection.send(Frame.Keys({ pins: pinsOf(ours), isStrict: ours.isStrict }))
  const theirs = yield* connection.readFrame(smallBodyBytesMax)
  if (theirs._tag !== "Keys") return yield* unexpectedFrame
  const key = commonKey(ours, theirs, side)
  if (key !== undefined) return yield* connection.startTls(side, key)
  const { nodeId } = yield* local.hello
  const refusal = keyMismatch(ours, theirs, nodeId, peer)
  if (refusal === null) return
  const isOurRefusal = ours.keys.length > 0 && (side === "acceptor" || theirs.pins.length === 0)
  return yield* new HandshakeRejected({ by: isOurRefusal ? "us" : "peer", peer, refusal })
})

const pinsOf = ({ keys }: Offer): ReadonlyArray<string> => keys.map(({ pin }) => pin)

/** The first of the dialer's keys that the acceptor also has. */
const commonKey = (ours: Offer, theirs: KeyOffer, side: Side): ClusterKey | undefined => {
  const pins = side === "dialer" ? pinsOf(ours) : theirs.pins
  const others = new Set(side === "dialer" ? theirs.pins : pinsOf(ours))
  const common = pins.find((pin) => others.has(pin))
  return ours.keys.find(({ pin }) => pin === common)
}

/** Why two nodes without a common key cannot connect, or null if they may connect without encryption. */
const keyMismatch = (ours: Offer, theirs: KeyOffer, self: NodeId, peer: NodeId | null): Refusal | null => {
  if (ours.keys.length > 0 && theirs.pins.length > 0) {
    return { reason: "cluster-key", message: "the peer has a different cluster key: give both nodes the same key file" }
  }
  if (!ours.isStrict && !theirs.isStrict) return null
  const keyless = ours.keys.length === 0 ? self : peer ?? "the peer"
  return {
    reason: "cluster-key",
    message: `the cluster requires the cluster key: start ${keyless} with --cluster-key-file`
  }
}
