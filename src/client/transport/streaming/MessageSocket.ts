/**
 * The interface between the streaming transport and a WebSocket. Tests and the simulator implement it in memory.
 */
import { Data, type Effect, type Scope, type Stream } from "effect"
import type { Failure } from "../../manager/Events.ts"
import type { Rotation } from "../Credentials.ts"

export interface MessageSocket {
  /** Detects a new credential from the `headers` function, whose result is sent only in the handshake. */
  readonly rotation?: Rotation
  /** The incoming text messages. The stream ends when the connection closes. */
  readonly messages: Stream.Stream<string>
  /** Sends a text message, and succeeds when the socket can accept the next message or has closed. */
  readonly send: (message: string) => Effect.Effect<void>
}

/** Opens a WebSocket to the streaming API at one of the transport's addresses. The socket closes with the scope. */
export type DialSocket = (address: string) => Effect.Effect<MessageSocket, DialFailed, Scope.Scope>

export class DialFailed extends Data.TaggedError("DialFailed")<{
  readonly kind: Failure
  /** A short phrase, which is printed after the address. */
  readonly why: string
  /** Whether the node has rejected an access key that it knows. */
  readonly isKeyKnown?: boolean
}> {}
