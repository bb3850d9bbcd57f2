/**
 * Finds out which nodes are running, with handshakes that are never completed. No link results, so the other node
 * counts the caller toward nothing.
 */
import { Data, Effect, FiberSet } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import type { ConnectionEnded, Medium } from "./ByteTransport.ts"
import { Connection } from "./Connection.ts"
import { withConnectTimeout } from "./Dialer.ts"
import { asAcceptor, asDialer, type LocalNode, withHandshakeTimeout } from "./Handshake.ts"
import type { Timeouts } from "./Timeouts.ts"
import type { Address, Hello, Refusal } from "./Transport.ts"

export type Finding = Data.TaggedEnum<{
  /** No Holdfast node is reachable at the address. */
  Absent: {}
  /** A node may be running there: it did not respond in time, or this machine could not dial it. */
  Unknown: { readonly why: string }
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

/** Listens until the scope closes, and rejects every node that dials, after passing its hello to `onCaller`. */
export const screenCallers = Effect.fnUntraced(
  function*(medium: Medium, options: InquiryOptions, onCaller: (hello: Hello) => void) {
    // No node stops because of this reason.
    const refusal: Refusal = { reason: "wrong-node", message: "the node at this address is still starting" }
    const local = { ...options, admit: (hello: Hello) => Effect.as(Effect.sync(() => onCaller(hello)), refusal) }
    const fork = yield* FiberSet.makeRuntime()
    yield* medium.listen((openWire) =>
      Connection.open(openWire).pipe(
        Effect.flatMap((connection) => withHandshakeTimeout(asAcceptor(connection, local), options)),
        Effect.scoped,
        Effect.ignore,
        fork
      )
    )
  }
)

/** The errors of a machine whose DNS, network or resources are not ready, which say nothing about the other node. */
const localErrors = new Set(["EAI_AGAIN", "ENETUNREACH", "ENETDOWN", "EADDRNOTAVAIL", "EMFILE", "ENFILE", "ENOBUFS"])

/** A proxy accepts a connection and closes it if its node is down. */
const findingOf = ({ code = "", isViolation, message, reason }: ConnectionEnded): Finding => {
  if (reason === "handshake-timeout") return Finding.Unknown({ why: "accepts connections and does not respond" })
  if (localErrors.has(code)) return Finding.Unknown({ why: `cannot be dialed from this machine (${code})` })
  const isRejection = reason === "tls-aborted" || (isViolation && reason !== "not-holdfast")
  return isRejection ? Finding.Rejects({ message }) : Finding.Absent()
}
