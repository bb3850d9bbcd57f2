/**
 * The `ClientTransport` layer for client RPC. Each `Link` is one TCP connection that runs the stream protocol.
 */
import { Deferred, Effect, Layer, Option, Queue, Stream } from "effect"
import { formatAddress, type HostAndPort, parseAddress } from "../../api/Address.ts"
import type { WatchEvent } from "../../api/Events.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import type { Group, Operation } from "../../api/rpc/StreamProtocol.ts"
import { NoAnswer, type NoNodeAnswers } from "../ClientErrors.ts"
import { runKeysUnsupported } from "../engine/CallErrors.ts"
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
  const api = Deferred.makeUnsafe<number | undefined>()
  const receive: OnOutcomes = (outcomes) => {
    const [first] = outcomes
    if (!Deferred.isDoneUnsafe(api)) {
      Deferred.doneUnsafe(api, Effect.succeed(first?._tag === "Leader" ? first.api : undefined))
    }
    onOutcomes(outcomes)
  }
  const link = yield* Effect.mapError(StreamProtocolClient.open(to, receive), noAnswer)
  yield* Effect.mapError(link.ready, noAnswer)
  const hasRunKeys = (yield* Deferred.await(api)) !== undefined
  const send: Link["send"] = (groups) => Effect.mapError(link.send(groups), noAnswer)
  return {
    address,
    send: hasRunKeys ? send : (groups) => Effect.suspend(() => send(rejectRunKeys(groups, address, onOutcomes))),
    ended: Effect.mapError(link.ended, noAnswer)
  } satisfies Link
})

/** Fails the operations that an older node must not get, and returns the others. */
const rejectRunKeys = (groups: ReadonlyArray<Group>, address: string, onOutcomes: OnOutcomes): ReadonlyArray<Group> => {
  const rejected = groups.flatMap(({ operations }) => operations.filter(usesRunKey))
  if (rejected.length === 0) return groups
  onOutcomes(rejected.map(({ id }) => ({ _tag: "Failed", id, problem: runKeysUnsupported(address) })))
  return groups.map((group) => ({ ...group, operations: group.operations.filter((one) => !usesRunKey(one)) }))
}

const usesRunKey = (operation: Operation): boolean => "runKey" in operation || "complete" in operation
