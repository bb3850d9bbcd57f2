/**
 * Opens a `Transport` over TCP or the in-memory network, and sends messages to peers. A node sends on connections that
 * it dials, and receives on connections that it accepts. Invalid input closes only the connection that carried it.
 *
 * Each send is normally one frame and one write. Messages that cannot be sent are dropped: Raft tolerates message loss,
 * but a node must never block on one peer.
 */
import { Effect, type Scope } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import * as CoalescedTimers from "../time/CoalescedTimers.ts"
import type { Medium } from "./ByteTransport.ts"
import type { Connection } from "./Connection.ts"
import { bodyBytesMax, encodeFrame, frameHeaderBytes } from "./Frame.ts"
import type { LinkOptions } from "./Handshake.ts"
import { listen } from "./Listener.ts"
import type { Peer } from "./Peer.ts"
import type { PeerMessage } from "./PeerMessage.ts"
import { Peers } from "./Peers.ts"
import type { Links, TransportError } from "./Transport.ts"

type Messages = ReadonlyArray<PeerMessage>

export const openLinks = Effect.fnUntraced(function*(
  medium: Medium,
  options: LinkOptions
): Effect.fn.Return<Links, TransportError, Scope.Scope> {
  const peers = yield* Peers.make(medium, options)
  yield* listen(medium, options, peers)
  peers.setListed(options.peers)
  if (options.keys !== undefined) yield* Effect.forkScoped(enforceEncryption(peers, options))
  return {
    offer: (to, messages) => sendIfLinked(peers.get(to), messages, writeOrDrop),
    send: (to, messages) => sendIfLinked(peers.get(to), messages, writeWhenDrained),
    write: (to, messages) => broadcast(peers, to, messages),
    setPeers: (listed) => Effect.sync(() => peers.setListed(listed)),
    reachedAddresses: () => peers.reachedAddresses(),
    setSharedAddresses: (from, reached) => peers.setSharedAddresses(from, reached),
    hasUnflushedWrites: medium.hasUnflushedWrites ?? (() => false)
  }
})

/** Closes the unencrypted peer connections that were established before the cluster key became mandatory. */
const enforceEncryption = (peers: Peers, { needsKey }: LinkOptions): Effect.Effect<never> =>
  CoalescedTimers.pause(enforceMillis).pipe(
    Effect.map(() => needsKey() ? peers.disconnectUnencrypted() : undefined),
    Effect.forever
  )

const enforceMillis = 250

/** Sends messages to several peers, and encodes them once. Returns the peers that were skipped for congestion. */
const broadcast = (peers: Peers, to: ReadonlyArray<NodeId>, messages: Messages): ReadonlyArray<NodeId> => {
  let frames: ReadonlyArray<Uint8Array> | undefined
  const skipped: Array<NodeId> = []
  for (const id of to) {
    const connection = peers.get(id)?.link?.outbound
    if (connection === undefined) continue
    frames ??= encodeMessages(messages)
    if (connection.isCongested) skipped.push(id)
    else for (const frame of frames) connection.write(frame)
  }
  return skipped
}

type Write = (connection: Connection, messages: Messages, peer: Peer) => Effect.Effect<void>

const sendIfLinked = (peer: Peer | undefined, messages: Messages, write: Write): Effect.Effect<void> =>
  peer === undefined ? Effect.void : Effect.suspend(() => {
    const connection = peer.link?.outbound
    return connection === undefined || messages.length === 0 ? Effect.void : write(connection, messages, peer)
  })

/** The limit on bytes queued in this process for a peer that does not read. */
const backlogBytesMax = 8 * 1024 * 1024

const writeOrDrop: Write = (connection, messages, peer) => {
  if (connection.backlogBytes >= backlogBytesMax) return warnOfDrop(peer)
  for (const frame of encodeMessages(messages)) {
    // A frame that alone exceeds the limit is still sent if the backlog is empty.
    const { backlogBytes } = connection
    if (backlogBytes > 0 && backlogBytes + frame.length > backlogBytesMax) return warnOfDrop(peer)
    connection.write(frame)
  }
  return Effect.void
}

/** Waits until the connection is no longer congested, and then writes. A disconnect meanwhile drops the messages. */
const writeWhenDrained = (connection: Connection, messages: Messages): Effect.Effect<void> =>
  Effect.suspend(() => {
    // Checked again after the wait, because another waiting sender may have written first.
    if (connection.isCongested) return Effect.andThen(connection.drained, writeWhenDrained(connection, messages))
    for (const frame of encodeMessages(messages)) connection.write(frame)
    return Effect.void
  })

/** Encodes messages, normally as one frame. A list that is too large for a frame is halved until each part fits. */
const encodeMessages = (messages: Messages): ReadonlyArray<Uint8Array> => {
  const frame = encodeFrame({ _tag: "Messages", messages })
  if (frame.length <= frameHeaderBytes + bodyBytesMax) return [frame]
  if (messages.length === 1) {
    throw new Error(`broken invariant: a peer message of ${frame.length} bytes does not fit into a frame`)
  }
  const half = Math.ceil(messages.length / 2)
  return [...encodeMessages(messages.slice(0, half)), ...encodeMessages(messages.slice(half))]
}

const warnOfDrop = (peer: Peer): Effect.Effect<void> => {
  const log = Effect.logWarning("Dropping messages to a slow peer")
  return peer.warnings.logOnce("drop", "congested", Effect.annotateLogs(log, { peer: peer.id }))
}
