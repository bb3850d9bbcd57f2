/**
 * The entry point for Effect programs: the lock client, and the `Api` value, from which `HttpApiClient.make(Api, {
 * baseUrl })` derives a client for the rest of the HTTP API. It contains no server code. `createClient` is also
 * exported here for discoverability; its types are in `holdfast/promise`.
 */
export { Api } from "./api/Api.ts"
export {
  Deadlock,
  Forbidden,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  NoLeader,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  Unauthenticated,
  WaitTimeout
} from "./api/Problems.ts"
export {
  type AcquireError,
  type AskError,
  CompletionUnconfirmed,
  LockLost,
  type LossReason,
  NoNodeAnswers,
  Unavailable
} from "./client/ClientErrors.ts"
export { type ClientOptions } from "./client/ClientOptions.ts"
export { type Leader } from "./client/Election.ts"
export { type LockState } from "./client/engine/HeldLock.ts"
export type { Freed, FreeOptions } from "./client/ForceRelease.ts"
export { LeaseClock } from "./client/LeaseClock.ts"
export { CurrentLock, CurrentLocks, type Lock } from "./client/Lock.ts"
export { type ElectionOf, LockClient } from "./client/LockClient.ts"
export { type LockEvent } from "./client/LockEvents.ts"
export {
  type LockOptions,
  type ModeOptions,
  type OnceOptions,
  type WorkOptions
} from "./client/LockOptionsValidation.ts"
export type { OnceResult } from "./client/OnceResult.ts"
export { createClient } from "./client/promise/PromiseClient.ts"
export { type Notice } from "./client/RevocationNotice.ts"
export { ClientTransport } from "./client/transport/ClientTransport.ts"
