/**
 * Finds out what runs at a Raft address, with a handshake that is never completed. No link results, so the other node
 * counts the caller toward nothing.
 */
import { Data, Effect } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import type { ConnectionEnded, Medium } from "./ByteTransport.ts"
import { Connection } from "./Connection.ts"
import { withConnectTimeout } from "./Dialer.ts"
import { asDialer, type LocalNode, withHandshakeTimeout } from "./Handshake.ts"
import type { Timeouts } from "./Timeouts.ts"
import type { Address, Refusal } from "./Transport.ts"

export type Finding = Data.TaggedEnum<{
  /** No Holdfast node is reachable at the address. */
  Absent: {}
  /** Something accepts the connection, but does not respond in time. */
  Unresponsive: {}
  /** The node would admit the caller, so it has no data of another cluster. */
  Admits: {}
  Rejects: Pick<Refusal, "cluster" | "message">
}>
export const Finding = Data.taggedEnum<Finding>()

export interface InquiryOptions extends Omit<LocalNode, "admit"> {
  readonly timeouts: Timeouts
}

export const inquire = Effect.fnUntraced(
  function*(medium: Medium, options: InquiryOptions, peer: NodeId, address: Address) {
    const connection = yield* Connection.open(withConnectTimeout(yield* medium.dial(peer, address), options))
    const local = { ...options, admit: () => Effect.succeed(null) }
    // As at an observed address, the caller sends no rejection.
    yield* withHandshakeTimeout(asDialer(connection, local, peer, true), options)
    return Finding.Admits()
  },
  Effect.scoped,
  Effect.catchTags({
    ConnectionEnded: (ended) => Effect.succeed(findingOf(ended)),
    // A node with another name has admitted the caller.
    HandshakeRejected: ({ by, refusal }) =>
      Effect.succeed(by === "us" && refusal.reason === "wrong-node" ? Finding.Admits() : Finding.Rejects(refusal))
  })
)

/** A proxy accepts a connection and closes it if its node is down. */
const findingOf = ({ isViolation, message, reason }: ConnectionEnded): Finding => {
  if (reason === "handshake-timeout") return Finding.Unresponsive()
  const isRejection = reason === "tls-aborted" || (isViolation && reason !== "not-holdfast")
  return isRejection ? Finding.Rejects({ message }) : Finding.Absent()
}
