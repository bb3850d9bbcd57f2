/** A guard without keys. It allows everything, or denies everything with the given error. */
import { Effect, Layer } from "effect"
import type { NotAllowed } from "../../../src/api/Problems.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"

export const layer = (refuses: NotAllowed | null = null) =>
  Layer.succeed(Guard, {
    authorize: () => refuses,
    isExempt: () => refuses === null,
    isConfirmed: () => true,
    confirm: (_caller, _keepsLease, callback) => callback(null),
    awaitConfirmation: () => Effect.void,
    permissionsOf: () => null,
    checkRate: () => null,
    refundRate: () => {},
    audit: () => {},
    lastUseOf: () => null,
    unauthenticatedCallers: () => null,
    watchPermission: () => () => {},
    catchUpFor: () => Effect.void
  })
