/**
 * The values of `limit` in an `overloaded` problem. The field is a string on the wire, so that a release can add one.
 */
import { Overloaded } from "./Problems.ts"

export const overloadLimits = {
  load: "the cluster has too much work, or its memory for locks is full",
  memory: "the node's memory for clients",
  account: "a limit of the account",
  "run-keys": "the memory for completed run keys, which only `forget` frees",
  session: "the session's unacknowledged outcomes",
  connection: "the operations in flight on this connection",
  connections: "the node's `connectionsMax`",
  watchers: "the node's watchers",
  reads: "the node's large reads",
  response: "the size of a response",
  authentication: "the node could not verify the credential or the permissions in time"
} as const

export type OverloadLimit = keyof typeof overloadLimits

export const overloaded = (limit: OverloadLimit, detail?: string): Overloaded =>
  new Overloaded(detail === undefined ? { limit } : { limit, detail })
