/**
 * The error of a gRPC call: a status code, which determines how clients react, and a message.
 */
export const statuses = {
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16
} as const

export class GrpcError extends Error {
  override readonly name = "GrpcError"
  readonly status: keyof typeof statuses
  /** Extra detail for the node's log. Used when the message cannot be extended because clients match it literally. */
  readonly hint: string | undefined

  constructor(status: keyof typeof statuses, message: string, hint?: string) {
    super(message)
    this.status = status
    this.hint = hint
  }
}
