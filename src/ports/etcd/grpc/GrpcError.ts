/**
 * The failure of a gRPC call: a status code, by which clients decide what to do, and a message.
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
  /** For the node's log, where clients match the message literally and it cannot say more. */
  readonly hint: string | undefined

  constructor(status: keyof typeof statuses, message: string, hint?: string) {
    super(message)
    this.status = status
    this.hint = hint
  }
}
