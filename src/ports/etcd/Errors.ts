/**
 * Translates Holdfast errors into etcd errors. Messages that begin with `etcdserver:` or `election:` must not be
 * reworded, because etcd clients match them literally.
 */
import { Effect } from "effect"
import {
  InvalidRequest,
  isNotAllowed,
  NoLeader,
  type NotAllowed,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  Unauthenticated
} from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { KeysRejected } from "../../lock/keys/EtcdTxnSchemas.ts"
import { restoreMessage } from "../../server/locks/PostRestoreDelay.ts"
import { portMessage } from "../../server/RejectedRequestLog.ts"
import { GrpcError } from "./grpc/GrpcError.ts"

export const leaseNotFound = (): GrpcError => new GrpcError("notFound", "etcdserver: requested lease not found")

export const noLeader = (): GrpcError => new GrpcError("unavailable", "etcdserver: no leader")

export const compacted = (): GrpcError =>
  new GrpcError("outOfRange", "etcdserver: mvcc: required revision has been compacted")

export const invalid = (message: string): GrpcError => new GrpcError("invalidArgument", message)

export const unsupported = (message: string): GrpcError => new GrpcError("unimplemented", message)

export const hiddenLock = (): GrpcError =>
  new GrpcError("permissionDenied", "The range contains a lock that this account has no permission to see.")

export const unsupportedCall = (call: string): GrpcError => {
  const [service = ""] = call.split("/")
  const message = `${call}: Holdfast stores locks, not data, and does not support this etcd call.`
  return unsupported(`${message} ${alternatives.get(service) ?? ""}`.trimEnd())
}

const alternatives: ReadonlyMap<string, string> = new Map([
  ["KV", "To run a command under a lock: etcdctl lock NAME COMMAND"],
  ["Lease", "To see who holds which lock: holdfast locks"],
  ["Cluster", "To change the members: holdfast members"],
  ["Maintenance", "To see the nodes: holdfast status"],
  ["Auth", "To manage keys and permissions: holdfast key"]
])

export const fromProblem = (problem: Problem | NotAllowed): GrpcError => {
  if (problem instanceof SessionExpired) return leaseNotFound()
  const message = portMessage(problem)
  if (isNotAllowed(problem)) {
    return new GrpcError(problem instanceof Unauthenticated ? "unauthenticated" : "permissionDenied", message)
  }
  if (problem instanceof Overloaded) return new GrpcError("resourceExhausted", message)
  if (problem instanceof InvalidRequest) return invalid(message)
  const isTransient = problem instanceof NoLeader || problem instanceof OutcomeUnknown
  return new GrpcError(isTransient ? "unavailable" : "failedPrecondition", message)
}

export const fromRejection = ({ detail, reason }: KeysRejected): GrpcError => {
  const name = JSON.stringify(detail)
  switch (reason) {
    case "lease-not-found":
      return leaseNotFound()
    case "key-not-found":
      return invalid("etcdserver: key not found")
    case "compacted":
      return compacted()
    case "future-revision":
      return new GrpcError("outOfRange", "etcdserver: mvcc: required revision is a future revision")
    case "unsupported":
      return unsupported(detail)
    case "several-keys":
      return unsupported("A request can write one key, and a lease can have one key in the queue of a lock.")
    case "binary-order":
      return unsupported("Values that are not UTF-8 can be compared only for equality.")
    case "other-lease":
      return unsupported(`The key ${name} belongs to another lease. Delete it before you create it with this one.`)
    case "hidden":
      return hiddenLock()
    case "may-not-acquire":
      return new GrpcError("permissionDenied", `This account has no permission to acquire ${name}.`)
    case "other-client":
      return new GrpcError(
        "permissionDenied",
        `${name} was acquired by another account, through another protocol, or under another key. ` +
          `To revoke the lock: holdfast free ${name}`
      )
    case "semaphore":
      return new GrpcError("failedPrecondition", `${name} is in use as a semaphore.`)
    case "held-back":
      return new GrpcError("failedPrecondition", restoreMessage(Number(detail)))
    case "too-large":
      return new GrpcError(
        "resourceExhausted",
        "The request covers too many keys. To list locks: holdfast locks PREFIX"
      )
    case "revisions-off":
    case "legacy-claim":
      return new GrpcError("unavailable", "The cluster is being upgraded. Nothing was done.")
  }
}

/** Runs a validation function, and converts a thrown `GrpcError` into an Effect failure. */
export const validate = <A>(check: () => A): Effect.Effect<A, GrpcError> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(check())
    } catch (error) {
      return error instanceof GrpcError ? Effect.fail(error) : Effect.die(error)
    }
  })
