/**
 * Rejects an unauthorized request from an RPC client that is too old to decode the permission error. The node logs the
 * reason and closes the connection, so the client reports a connection failure instead.
 */
import { Effect } from "effect"
import { isNotAllowed, type NotAllowed } from "../../api/Problems.ts"
import { makeWarningDedup } from "../../transport/WarningDedup.ts"

export const makeLegacyRejection = () => {
  const warnings = makeWarningDedup()
  return <A, E, R>(
    handled: Effect.Effect<A, E | NotAllowed, R>,
    { end, from, operation }: {
      readonly end: Effect.Effect<void>
      readonly from: string
      readonly operation: string
    }
  ) =>
    Effect.catchIf(handled, isNotAllowed, ({ detail: reason }) =>
      // Such a client reconnects immediately, so the warning is deduplicated.
      warnings.logOnce(
        operation,
        reason,
        Effect.logWarning(
          "Closed the connection of an old client: it lacks the permission, and cannot decode the error"
        )
          .pipe(Effect.annotateLogs({ operation, from, reason }))
      ).pipe(Effect.andThen(end), Effect.andThen(Effect.never)))
}
