/**
 * The `ClientTransport` layer for client RPC. Each `Link` is one TCP connection that runs the stream protocol.
 */
import { Effect, Layer, Option, Queue, Stream } from "effect"
import { formatAddress, type HostAndPort, parseAddress } from "../../api/Address.ts"
import { firstRelease } from "../../api/ClusterEndpoints.ts"
import type { WatchEvent } from "../../api/Events.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import { toLegacyBatch } from "../../older/client/LegacyRequestTranslation.ts"
import { NoAnswer, type NoNodeAnswers } from "../ClientErrors.ts"
import { connect as connectForRequests } from "../RpcNodeConnection.ts"
import { watchEvents, type WatchUpdate } from "../RpcWatch.ts"
import { ClientTransport, type Link, type OnOutcomes } from "./ClientTransport.ts"
import { expandNodes } from "./DnsDiscovery.ts"
import type { NetworkTransport } from "./NetworkTransport.ts"
import * as StreamProtocolClient from "./StreamProtocolClient.ts"

export const layer = (nodes: ReadonlyArray<HostAndPort>, identity?: string): Layer.Layer<ClientTransport> =>
  Layer.sync(ClientTransport, (): NetworkTransport => {
    /** The resolved addresses, each with the host name that it came from. */
    let found: ReadonlyMap<string, HostAndPort> = new Map()
    return {
      nodes: nodes.map(formatAddress),
      nodesNow: Effect.map(expandNodes(nodes), (now) => {
        found = new Map(now.map((node) => [formatAddress(node), node]))
        return [...found.keys()]
      }),
      capabilities: { canStream: true, canFallBack: false, keepsSpare: true },
      followsLeader: true,
      isRemote: true,
      connect: (address, onOutcomes) => {
        const to = found.get(address) ?? Option.getOrUndefined(parseAddress(address))
        // The leader's address comes from a node and may be malformed.
        if (to === undefined) return Effect.fail(new NoAnswer({ address, why: "invalid address" }))
        const introduce = ({ send }: Link) =>
          identity === undefined ? Effect.void : send([{ operations: [{ _tag: "Ping", id: 0, client: identity }] }])
        return Effect.tap(connect(to, address, onOutcomes), introduce)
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
  const isOlder = yield* latest.ready.pipe(
    Effect.as(false),
    Effect.catch((why) =>
      (latest.isClosedAfterPreamble() ? reportsFirstRelease(to) : Effect.succeed(false)).pipe(
        Effect.filterOrFail((isOlder) => isOlder, () => noAnswer(why))
      )
    )
  )
  if (!isOlder) return toLink(latest, address, noAnswer)
  const older = yield* Effect.mapError(StreamProtocolClient.open(to, onOutcomes, 1), noAnswer)
  yield* Effect.mapError(older.ready, noAnswer)
  const link = toLink(older, address, noAnswer)
  return { ...link, send: (groups) => Effect.suspend(() => link.send(toLegacyBatch(groups, address, onOutcomes))) }
})

/** A node of any release may close a connection, as at shutdown, so only its status identifies the first release. */
const reportsFirstRelease = (node: HostAndPort): Effect.Effect<boolean, NoAnswer> =>
  Effect.scoped(Effect.map(connectForRequests(node), ({ status }) => status.version === firstRelease))

const toLink = (
  link: StreamProtocolClient.StreamProtocolClient,
  address: string,
  noAnswer: (why: string) => NoAnswer
): Link => ({
  address,
  send: (groups) => Effect.mapError(link.send(groups), noAnswer),
  ended: Effect.mapError(link.ended, noAnswer)
})
