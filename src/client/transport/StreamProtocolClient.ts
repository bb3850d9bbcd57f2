/**
 * The client's side of the stream protocol, over one TCP connection. Batches are written immediately. Incoming bytes
 * flow through a Stream that decodes them with a Schema, and the outcomes are handled as their bytes arrive. Reading
 * uses no timer, so it also works under a frozen test clock.
 *
 * The connection ends exactly once, with a reason. It also ends if the node stops responding.
 */
import { type Cause, Deferred, Effect, Schema, type Scope, Stream } from "effect"
import type { Socket as EffectSocket } from "effect/socket"
import type { Socket } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Group, Outcome } from "../../api/rpc/StreamProtocol.ts"
import * as Wire from "../../api/rpc/Wire.ts"
import { runsUnsupportedRelease } from "../../api/SupportedReleases.ts"
import { type BytePull, FrameReader, type FramingError } from "../../net/Framing.ts"
import { readSocket } from "../../net/SocketReader.ts"
import { describeConnectError } from "../ClientErrors.ts"
import { dial } from "./Dial.ts"

/** A stream protocol connection to one node. Its effects fail with the reason why the connection ended. */
interface StreamProtocolClient {
  /** Sends a batch of operations, and succeeds when the socket can accept the next batch. */
  readonly send: (groups: ReadonlyArray<Group>) => Effect.Effect<void, string>
  /** Succeeds when the node has sent its first outcomes. */
  readonly ready: Effect.Effect<void, string>
  readonly ended: Effect.Effect<never, string>
}

type OnOutcomes = (outcomes: ReadonlyArray<Outcome>) => void

/** The size limit for incoming frames. It is large because an error response may list many holders and values. */
const frameBytesMax = 16 * 1024 * 1024

/** The interval between keep-alives. The node must send something within each interval. */
const keepAliveMillis = 5_000

interface State {
  readonly net: Socket
  readonly ready: Deferred.Deferred<void, string>
  readonly ended: Deferred.Deferred<never, string>
  /** The next thing that the connection expects from the node. */
  phase: "preamble" | "first-frame" | "next-frame"
  /** The socket's `bytesRead` at the last keep-alive, or -1 before the first. */
  bytesRead: number
}

/** Opens a connection to a node. The connection closes with the scope. */
export const open = Effect.fnUntraced(function*(
  to: HostAndPort,
  onOutcomes: OnOutcomes
): Effect.fn.Return<StreamProtocolClient, string, Scope.Scope> {
  const net = yield* Effect.mapError(dial(to), describeConnectError)
  const pull = yield* readSocket(net)
  const state: State = {
    net,
    ready: Deferred.makeUnsafe(),
    ended: Deferred.makeUnsafe(),
    phase: "preamble",
    bytesRead: -1
  }
  net.write(Wire.streamPreamble(2))
  yield* receive(state, pull, onOutcomes).pipe(
    Effect.catch((error) => Effect.sync(() => end(state, reasonFor(error, state)))),
    Effect.catchDefect(() => Effect.sync(() => end(state, incompatible))),
    Effect.ensuring(Effect.sync(() => end(state, disconnected))),
    Effect.forkScoped({ startImmediately: true })
  )
  yield* Effect.forkScoped(keepAlive(state))
  // That timer keeps the process alive, except in a closed client. workerd has no `unref`.
  net.unref?.()
  return {
    send: (groups) => send(state, groups),
    ready: Deferred.await(state.ready),
    ended: Deferred.await(state.ended)
  }
})

const decodeOutcomes = Schema.decodeEffect(BatchCodec.OutcomesFromBytes)

/** Reads the node's frames, decodes them with a Schema, and passes the outcomes to the client engine. */
const receive = Effect.fnUntraced(function*(
  state: State,
  pull: BytePull<EffectSocket.SocketError>,
  onOutcomes: OnOutcomes
) {
  const reader = new FrameReader<EffectSocket.SocketError>(pull)
  yield* reader.next(Wire.preambleFormat)
  state.phase = "first-frame"
  const rejection = Wire.decodeRejection(yield* reader.next(Wire.rejectionFormat))
  if (rejection !== null) return end(state, rejection)
  yield* reader.remaining.pipe(
    Wire.frameBodies(frameBytesMax, (body) => {
      if (body.length === 0) return Effect.succeed(null)
      state.phase = "next-frame"
      return decodeOutcomes(body)
    }),
    Stream.runForEachArray((frames) => {
      for (const outcomes of frames) {
        if (outcomes === null || Deferred.isDoneUnsafe(state.ended)) continue
        Deferred.doneUnsafe(state.ready, Effect.void)
        onOutcomes(outcomes)
      }
      return Effect.void
    })
  )
})

type ReceiveError = EffectSocket.SocketError | Wire.ProtocolMismatch | FramingError | Schema.SchemaError | Cause.Done

const reasonFor = (error: ReceiveError, { phase }: State): string => {
  const closed = phase === "first-frame" ? closedAtOnce : disconnected
  switch (error._tag) {
    case "ProtocolMismatch":
      return error.message
    case "FramingError":
      return error.reason === "truncated" ? closed : incompatible
    case "SchemaError":
      return incompatible
    case "SocketError":
    case "Done":
      return closed
  }
}

const disconnected = "ended the connection"

/** A node that does not know the stream's version closes the connection after its own preamble. */
const closedAtOnce = `${disconnected} at once: it is stopping or busy, or ${runsUnsupportedRelease}`

const incompatible = "does not support this release's RPC protocol"

/** Closes the connection with the given reason. If called more than once, the first reason is reported. */
const end = ({ ended, net, ready }: State, reason: string): void => {
  Deferred.doneUnsafe(ended, Effect.fail(reason))
  Deferred.doneUnsafe(ready, Effect.fail(reason))
  net.destroy()
}

const send = ({ ended, net }: State, groups: ReadonlyArray<Group>): Effect.Effect<void, string> =>
  Effect.suspend(() => {
    if (!net.writable) return Deferred.await(ended)
    const hasCapacity = net.write(Wire.framed(BatchCodec.batch.encode(groups)))
    return hasCapacity ? Effect.void : Effect.raceFirst(drained(net), Deferred.await(ended))
  })

const drained = (net: Socket): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const onDrain = () => resume(Effect.void)
    net.once("drain", onDrain)
    return Effect.sync(() => net.off("drain", onDrain))
  })

/** Keeps the node from closing an idle connection, and detects a node that has stopped responding. */
const keepAlive = (state: State): Effect.Effect<void> =>
  Effect.sleep(keepAliveMillis).pipe(
    Effect.andThen(Effect.sync(() => {
      if (state.net.bytesRead === state.bytesRead) return end(state, "stopped responding")
      state.bytesRead = state.net.bytesRead
      state.net.write(Wire.keepAliveFrame)
    })),
    Effect.repeat({ until: () => state.net.destroyed }),
    Effect.asVoid
  )
