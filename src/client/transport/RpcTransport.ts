/**
 * The `ClientTransport` layer for client RPC. Each `Link` is one TCP connection that runs the stream protocol.
 */
import { Effect, Layer, Option, Queue, Stream } from "effect"
import { formatAddress, type HostAndPort, parseAddress } from "../../api/Address.ts"
import { firstRelease } from "../../api/ClusterEndpoints.ts"
import type { WatchEvent } from "../../api/Events.ts"
import type { NotAllowed } from "../../api/ProblemsAfterFirstRelease.ts"
import { toLegacyBatch } from "../../older/client/LegacyRequestTranslation.ts"
import { NoAnswer, type NoNodeAnswers } from "../ClientErrors.ts"
import { connect as connectForRequests } from "../RpcNodeConnection.ts"
import { watchEvents, type WatchUpdate } from "../RpcWatch.ts"
import { ClientTransport, type Link, type OnOutcomes } from "./ClientTransport.ts"
import { expandNodes } from "./DnsDiscovery.ts"
import { makeThrottle } from "./NodeThrottle.ts"
import * as StreamProtocolClient from "./StreamProtocolClient.ts"

/** The timeout for a node's first response. */
const responseSecondsMax = 3

const throttleConnect = makeThrottle(64)

export const layer = (nodes: ReadonlyArray<HostAndPort>): Layer.Layer<ClientTransport> =>
  Layer.sync(ClientTransport, () => {
    /** The resolved addresses, each with the host name that it came from. */
    let found: ReadonlyMap<string, HostAndPort> = new Map()
    return {
      nodes: nodes.map(formatAddress),
      nodesNow: Effect.map(expandNodes(nodes), (now) => {
        found = new Map(now.map((node) => [formatAddress(node), node]))
        return [...found.keys()]
      }),
      followsLeader: true,
      isRemote: true,
      connect: (address, onOutcomes) => {
        const to = found.get(address) ?? Option.getOrUndefined(parseAddress(address))
        // The leader's address comes from a node and may be malformed.
        if (to === undefined) return Effect.fail(new NoAnswer({ address, why: "invalid address" }))
        return throttleConnect(to, connect(to, address, onOutcomes))
      },
      watch: (prefix) => watch(nodes, prefix)
    }
  })

const watch = (nodes: ReadonlyArray<HostAndPort>, prefix: string) =>
  Stream.callback<WatchEvent, NoNodeAnswers | NotAllowed>((queue) =>
    watchEvents({
      nodes,
      prefix,
      // A slow consumer applies backpressure to the connection, and the node eventually ends the watch.
      onUpdate: (watched) => isConnectionEvent(watched) ? Effect.void : Effect.asVoid(Queue.offer(queue, watched))
    }), { bufferSize: 256 })

const isConnectionEvent = (watched: WatchUpdate): watched is Exclude<WatchUpdate, WatchEvent> =>
  watched.event === "watching" || watched.event === "lost"

const connect = Effect.fnUntraced(function*(to: HostAndPort, address: string, onOutcomes: OnOutcomes) {
  const noAnswer = (why: string) => new NoAnswer({ address, why })
  const latest = yield* Effect.mapError(StreamProtocolClient.open(to, onOutcomes), noAnswer)
  const isOlder = yield* awaitReady(latest).pipe(
    Effect.as(false),
    Effect.catch((why) =>
      (latest.isClosedAfterPreamble() ? reportsFirstRelease(to) : Effect.succeed(false)).pipe(
        Effect.filterOrFail((isOlder) => isOlder, () => noAnswer(why))
      )
    )
  )
  if (!isOlder) return toLink(latest, address, noAnswer)
  const older = yield* Effect.mapError(StreamProtocolClient.open(to, onOutcomes, 1), noAnswer)
  yield* Effect.mapError(awaitReady(older), noAnswer)
  const link = toLink(older, address, noAnswer)
  return { ...link, send: (groups) => Effect.suspend(() => link.send(toLegacyBatch(groups, address, onOutcomes))) }
})

/** A node of any release may close a connection, as at shutdown, so only its status identifies the first release. */
const reportsFirstRelease = (node: HostAndPort): Effect.Effect<boolean, NoAnswer> =>
  Effect.scoped(Effect.map(connectForRequests(node), ({ status }) => status.version === firstRelease))

/**
 * Waits for the node's first frame, which reports the leader. The timeout runs in steps, so that a client whose own
 * event loop has stalled reads the frame before it gives up.
 */
const awaitReady = (link: StreamProtocolClient.StreamProtocolClient): Effect.Effect<void, string> =>
  Effect.raceFirst(
    link.ready,
    Effect.andThen(
      Effect.replicateEffect(Effect.sleep("1 second"), responseSecondsMax),
      Effect.fail(`no response within ${responseSecondsMax} s`)
    )
  )

const toLink = (
  link: StreamProtocolClient.StreamProtocolClient,
  address: string,
  noAnswer: (why: string) => NoAnswer
): Link => ({
  address,
  send: (groups) => Effect.mapError(link.send(groups), noAnswer),
  ended: Effect.mapError(link.ended, noAnswer)
})
