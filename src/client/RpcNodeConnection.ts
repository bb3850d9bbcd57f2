/**
 * An RPC connection to one node, which must respond within a timeout. A broken connection is not reopened; the caller
 * connects to another node instead.
 */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Effect, Layer, References, Schedule } from "effect"
import { RpcClient, type RpcClientError } from "effect/rpc"
import { Socket } from "effect/socket"
import { formatAddress, type HostAndPort } from "../api/Address.ts"
import type { Status } from "../api/ClusterEndpoints.ts"
import { isNotAllowed } from "../api/Problems.ts"
import { NodeRpcs } from "../api/rpc/NodeRpcs.ts"
import { layerSerialization, preamble } from "../api/rpc/Wire.ts"
import { isUnsupportedVersion, runsUnsupportedRelease } from "../api/SupportedReleases.ts"
import { resolveHost } from "../net/HostNames.ts"
import { describeConnectError, describeRpcError, NoAnswer } from "./ClientErrors.ts"
import { dial } from "./transport/Dial.ts"

export interface RpcNode {
  /** The node's address as `host:port`, for use in messages. */
  readonly address: string
  readonly rpc: RpcClient.FromGroup<typeof NodeRpcs, RpcClientError.RpcClientError>
  /** The status that the node returned when the connection was opened. */
  readonly status: Status
}

/** The connection timeout: long enough for a busy node, but short enough to fail over to the next node quickly. */
const timeoutMillis = 3000

/** The size limit for responses, which can be large: a page of locks with their values, or a snapshot chunk. */
const frameBytesMax = 16 * 1024 * 1024

/** Connects to a node and waits for its status response. The connection closes with the scope. */
export const connect = Effect.fnUntraced(function*(address: HostAndPort) {
  const name = formatAddress(address)
  // The DNS lookup does not count toward the timeout, because a slow lookup is not the node's fault.
  yield* Effect.mapError(
    resolveHost(address),
    (cause) => new NoAnswer({ address: name, why: describeConnectError(cause) })
  )
  const protocol = yield* Layer.build(protocolTo(address))
  const rpc = yield* RpcClient.make(NodeRpcs, { disableTracing: true }).pipe(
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
      duration: timeoutMillis,
      orElse: () => Effect.fail(new NoAnswer({ address: name, why: `no response within ${timeoutMillis / 1000} s` }))
    })
  )
  if (isUnsupportedVersion(status.version)) return yield* new NoAnswer({ address: name, why: runsUnsupportedRelease })
  return { address: name, rpc, status } satisfies RpcNode
})

/** The RPC protocol layer for one node. It never reconnects, so pending requests fail when the connection closes. */
export const protocolTo = (address: HostAndPort) =>
  RpcClient.layerProtocolSocket({ retryPolicy: Schedule.recurs(0) }).pipe(
    Layer.provide([
      Layer.effect(Socket.Socket, NodeSocket.fromDuplex(open(address), { openTimeout: timeoutMillis })),
      layerSerialization(frameBytesMax),
      // Effect would log a decoding error, which the failed request already reports.
      Layer.succeed(References.MinimumLogLevel, "None")
    ])
  )

/** Opens the socket and writes the protocol preamble, which must precede any request. */
const open = (address: HostAndPort) =>
  Effect.tap(Effect.mapError(dial(address), cannotOpen), (net) => Effect.sync(() => net.write(preamble)))

const cannotOpen = (cause: Error) =>
  new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })
