/**
 * A connection to one node's client RPC. The node has to answer within a bounded time. A broken connection is not
 * replaced: use another node.
 */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Effect, Layer, Schedule } from "effect"
import { RpcClient, type RpcClientError } from "effect/rpc"
import { Socket } from "effect/socket"
import type { Socket as NetSocket } from "node:net"
import { formatAddress, type HostAndPort } from "../api/Address.ts"
import type { Status } from "../api/Cluster.ts"
import { isNotAllowed } from "../api/LaterProblems.ts"
import { NodeRpcs, RpcAuthentication } from "../api/rpc/NodeRpcs.ts"
import { layerSerialization, preamble } from "../api/rpc/Wire.ts"
import { describeConnectError, describeRpcError, NoAnswer } from "./ClientErrors.ts"
import { dial, whenConnected } from "./transport/Dial.ts"
import { resolveHost } from "./transport/TlsDial.ts"

export interface RpcNode {
  /** `host:port`, for messages. */
  readonly address: string
  readonly rpc: RpcClient.FromGroup<typeof NodeRpcs, RpcClientError.RpcClientError>
  /** The answer with which the node began. */
  readonly status: Status
}

/** Long enough for a busy node, and short enough for a client that looks for a node that answers. */
const answerMillisMax = 3000

/** An answer may be long: a page of locks with their values, a piece of a snapshot. */
const frameBytesMax = 16 * 1024 * 1024

/** Connects, and succeeds when the node has answered. The connection ends with the scope. */
export const connect = Effect.fnUntraced(function*(address: HostAndPort) {
  const name = formatAddress(address)
  // A slow look-up says nothing about the node, so it comes before the time for the answer.
  yield* Effect.mapError(
    resolveHost(address),
    (cause) => new NoAnswer({ address: name, why: describeConnectError(cause) })
  )
  const protocol = yield* Layer.build(protocolTo(address))
  const rpc = yield* RpcClient.make(NodeRpcs, { disableTracing: true }).pipe(
    Effect.provide(RpcAuthentication.layerClient),
    Effect.provide(protocol)
  )
  const status = yield* rpc.status().pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((error) =>
      isNotAllowed(error)
        ? new NoAnswer({ address: name, why: error.detail, refusal: error })
        : new NoAnswer({ address: name, why: describeRpcError(error) })
    ),
    Effect.timeoutOrElse({
      duration: answerMillisMax,
      orElse: () => Effect.fail(new NoAnswer({ address: name, why: `no answer within ${answerMillisMax / 1000} s` }))
    })
  )
  return { address: name, rpc, status } satisfies RpcNode
})

/** When the connection ends, open requests fail. */
export const protocolTo = (address: HostAndPort) =>
  RpcClient.layerProtocolSocket({ retryPolicy: Schedule.recurs(0) }).pipe(
    Layer.provide([
      Layer.effect(Socket.Socket, NodeSocket.fromDuplex(open(address), { openTimeout: answerMillisMax })),
      layerSerialization(frameBytesMax)
    ])
  )

/** The preamble is sent before any request. */
const open = (address: HostAndPort) =>
  Effect.flatMap(
    Effect.mapError(dial(address), cannotOpen),
    (net) =>
      Effect.callback<NetSocket, Socket.SocketError>((resume) => {
        net.on("error", (cause) => resume(Effect.fail(cannotOpen(cause))))
        whenConnected(net, () => {
          net.write(preamble)
          resume(Effect.succeed(net))
        })
      })
  )

const cannotOpen = (cause: Error) =>
  new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })
