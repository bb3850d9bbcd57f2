/**
 * The requests that a port has postponed before parsing them. They are part of the node's backlog, so the readings of
 * the admission queue include them.
 */
import { Context } from "effect"

/** The monotonic arrival time of the request on each connection, oldest first. */
export type UnreadRequests = Map<object, number>

/** Shared by a node and its HTTP port. Undefined if the node has no port. */
export const UnreadRequests = Context.Reference<UnreadRequests | undefined>("node/admission/UnreadRequests", {
  defaultValue: () => undefined
})
